/**
 * Measures what an idle cluster of five devices costs, and what a refresh costs it: how many
 * messages and timers of Raft, how many packets on the connections (as `ss` counts them), and how
 * much processor time (as the system's scheduler counts it).
 */

import { setTimeout as pause } from "node:timers/promises"

import { type Devices, PATIENCE_MS, withDevices } from "./devices.ts"
import { becomesQuiet } from "./quiet.ts"
import { etcdIdlePackets } from "./etcd.ts"
import { cpuMsOf } from "./meters.ts"
import { type Line, medianOf, print, short } from "./table.ts"
import { trafficSince, readTraffic, type Traffic } from "./traffic.ts"

const MEMBERS = 5
const LINKS = (MEMBERS * (MEMBERS - 1)) / 2
const REFRESHES = 10
/**
 * By then the members have finished what they do once after their start, such as throwing away code
 * that they no longer need.
 */
const SETTLING_MS = 15_000
/** V8 tidies its heap once more up to 100 s after the last work. */
const TIDY_MS = 120_000

/**
 * @throws Error if the cluster does not become idle, because then the cost of a refresh has no
 *   clear end.
 */
export function idle(minutes: number): Promise<readonly Line[]> {
  return withDevices(MEMBERS, async (devices) => {
    if (!(await becomesQuiet(devices.members, SETTLING_MS))) {
      throw new Error(`somebody has a timer of Raft ${SETTLING_MS / 1_000} s after the login`)
    }
    return [await refreshes(devices), await rest(devices, minutes)]
  })
}

async function refreshes(devices: Devices): Promise<Line> {
  const { members } = devices
  print(`A refresh of ${MEMBERS} devices, from rest to rest: ${REFRESHES} times`)
  const costs: Traffic[] = []
  for (let at = 0; at < REFRESHES; at += 1) {
    const before = await readTraffic(devices)
    await members[at % MEMBERS]?.ask({ type: "get", mode: "force", timeoutMs: PATIENCE_MS })
    await becomesQuiet(members, SETTLING_MS)
    costs.push(trafficSince(await readTraffic(devices), before))
  }
  const messages = costs.map((cost) => cost.messages)
  const packets = medianOf(costs.map(({ filled }) => filled))
  print(`  messages of Raft: median ${medianOf(messages)}, at most ${Math.max(...messages)}`)
  return {
    measured: `Raft messages for one refresh of ${MEMBERS} members`,
    result: `${medianOf(messages)}, in ${packets} packets`,
  }
}

async function rest(devices: Devices, minutes: number): Promise<Line> {
  print(`${MEMBERS} devices that want nothing for ${minutes} min`)
  await pause(TIDY_MS)
  const before = await readTraffic(devices)
  // `readTraffic` costs the members processor time, which must not be measured. So the processor
  // time is read after that call here, and before it at the end.
  const cpuBefore = devices.members.map(cpuMsOf)
  const [, ofEtcd] = await Promise.all([pause(minutes * 60_000), etcdIdlePackets(minutes * 60_000)])
  const cpuMs = devices.members.map((one, at) => cpuMsOf(one) - (cpuBefore[at] ?? 0))
  const { filled, messages, packets, timers } = trafficSince(await readTraffic(devices), before)
  print(`  ${messages} messages and ${timers} timers of Raft`)
  print(`  ${packets} packets on ${LINKS} links, ${filled} of them with content`)
  const percent = cpuMs.map((ms) => ms / (minutes * 600))
  print(`  processor time of each: ${percent.map((one) => one.toFixed(4)).join(", ")} % of a core`)
  return {
    measured: `Idle for ${minutes} min`,
    result: `${filled} packets, ${timers} Raft timers, ${medianOf(percent).toFixed(3)} % of a core each`,
    beside: ofEtcd === null ? {} : { etcd: `${short(ofEtcd)} packets` },
  }
}
