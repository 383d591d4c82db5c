/**
 * Measures a refresh in larger clusters: with up to a hundred members in one process over a
 * simulated network, in virtual time, and with up to 25 members in processes of their own. At most
 * seven of the simulated members vote, and at most five of the others.
 */

import { IGNORE_ALL } from "../cluster/simulate/world/watch.ts"
import { Cluster } from "../test/helpers/simulated-cluster.ts"
import { type Devices, PATIENCE_MS, withDevices } from "./devices.ts"
import { becomesQuiet } from "./quiet.ts"
import { type Line, medianOf, print, short } from "./table.ts"
import { trafficSince, readTraffic } from "./traffic.ts"

const SIMULATED = [7, 25, 50, 100]
const REAL = [5, 10, 25]
const VOTERS = 7
const REFRESHES = 5
/** In this time the members have sent all messages that a refresh causes afterwards. */
const AFTERMATH_MS = 10_000

interface Cost {
  readonly messages: number
  /**
   * From the call until the last member has the new token, without the time at the server and on
   * the way there.
   */
  readonly ms: number
  readonly cpuMs: number
}

export async function scale(): Promise<readonly Line[]> {
  print(
    `${VOTERS} voters and the rest learners in one process, over a simulated network: ${REFRESHES} refreshes each`,
  )
  const costs = new Map<number, Cost>()
  for (const members of SIMULATED) {
    const cost = await simulated(members)
    costs.set(members, cost)
    print(`  ${describeCost(members, cost)}; ${cost.cpuMs.toFixed(0)} ms of computing for all`)
  }
  print(`Members as processes of their own: ${REFRESHES} refreshes each`)
  for (const members of REAL)
    print(`  ${describeCost(members, await withDevices(members, processes))}`)
  return [
    {
      measured: "100 members, simulated network, until all have the token",
      result: `${short(costs.get(100)?.ms ?? Number.NaN)} ms above the server's own time`,
      beside: { "7 members": `${short(costs.get(7)?.ms ?? Number.NaN)} ms` },
    },
  ]
}

function describeCost(members: number, { messages, ms }: Pick<Cost, "messages" | "ms">): string {
  const each = (messages / members).toFixed(1)
  return `${String(members).padStart(3)} members: ${messages} messages, ${each} for each; ${ms.toFixed(1)} ms beside the server`
}

function middleOf<T extends Pick<Cost, "messages" | "ms">>(
  costs: readonly T[],
): Pick<Cost, "messages" | "ms"> {
  return {
    messages: medianOf(costs.map(({ messages }) => messages)),
    ms: medianOf(costs.map(({ ms }) => ms)),
  }
}

async function simulated(members: number): Promise<Cost> {
  let wentMs = 0
  let serverMs = 0
  const watch = {
    ...IGNORE_ALL,
    carries: () => void (wentMs = cluster.nowMs),
    ends: () => void (serverMs = cluster.nowMs - wentMs),
  }
  const cluster = await Cluster.loggedIn({ members: VOTERS, learners: members - VOTERS, watch })
  await cluster.runFor(AFTERMATH_MS)
  const costs: Cost[] = []
  for (let generation = 2; generation < 2 + REFRESHES; generation += 1) {
    const [sent, beganMs, beganAt] = [
      cluster.world.network.counts.sent,
      cluster.nowMs,
      performance.now(),
    ]
    cluster.demand(generation % VOTERS, true)
    await cluster.until("all have it", () => cluster.all(`1.${generation}`))
    const cpuMs = performance.now() - beganAt
    const ms = cluster.nowMs - beganMs - serverMs
    await cluster.runFor(AFTERMATH_MS)
    costs.push({ messages: cluster.world.network.counts.sent - sent, ms, cpuMs })
  }
  return { ...middleOf(costs), cpuMs: medianOf(costs.map(({ cpuMs }) => cpuMs)) }
}

async function processes(devices: Devices): Promise<Pick<Cost, "messages" | "ms">> {
  const { all, authority, members } = devices
  const costs: { readonly messages: number; readonly ms: number }[] = []
  // The first refresh has to start a courier, so it is not counted.
  for (let at = 0; at <= REFRESHES; at += 1) {
    await becomesQuiet(members, AFTERMATH_MS)
    const before = await readTraffic(devices)
    const got = await members[0]?.ask({
      type: "get",
      mode: "force",
      timeoutMs: PATIENCE_MS,
    })
    const ms = (await all(at + 2)) - (got?.askedAt ?? Number.NaN)
    await becomesQuiet(members, AFTERMATH_MS)
    costs.push({ messages: trafficSince(await readTraffic(devices), before).messages, ms })
  }
  const { served } = await authority.ask("account", "account")
  return middleOf(
    costs
      .slice(1)
      .map(({ messages, ms }, at) => ({ messages, ms: ms - (served[at + 1]?.ownMs ?? 0) })),
  )
}
