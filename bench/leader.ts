/**
 * Measures the first refresh after the leader of an idle cluster was killed or has stopped: from
 * the call until the caller's member has the new token. Each round also measures a bare request.
 */

import { setTimeout as pause } from "node:timers/promises"

import type { Member } from "../cluster/harness/child.ts"
import type { Answers } from "../cluster/harness/protocol.ts"
import { ClientWithoutCluster } from "./bare.ts"
import { type Devices, PATIENCE_MS, withDevices } from "./devices.ts"
import { etcdFailovers } from "./etcd.ts"
import { becomesQuiet, leaderOf } from "./quiet.ts"
import { besideBare, head, type Line, medianOf, percentile, print, row, short } from "./table.ts"

const MEMBERS = 5
const QUIET_MS = 10_000
/**
 * The members accept a new leader only after the old one has been silent for this long, in ms. The
 * cluster rests for this time before the leader is lost, so the election need not wait.
 */
const RESTING_MS = 1_500

interface Loss {
  readonly name: string
  /**
   * Whether the member that asks has refreshed within the last minute. Then its refresh worker is
   * ready, as it is before a scheduled refresh.
   */
  readonly foreseen: boolean
  readonly lose: (leader: Member) => Promise<void>
  readonly back: (leader: Member) => Promise<void>
}

interface Lost {
  readonly times: readonly number[]
  readonly arrivals: readonly number[]
  readonly bares: readonly number[]
  /** How often the cluster had not come to rest before the leader was lost. */
  readonly noisy: number
}

const LOSSES: readonly Loss[] = [
  {
    name: "killed",
    foreseen: true,
    lose: (leader) => leader.kill(),
    back: (leader) => leader.start(),
  },
  {
    name: "killed",
    foreseen: false,
    lose: (leader) => leader.kill(),
    back: (leader) => leader.start(),
  },
  {
    name: "frozen",
    foreseen: true,
    lose: async (leader) => leader.signal("SIGSTOP"),
    back: async (leader) => leader.signal("SIGCONT"),
  },
]

/** @throws Error when a refresh token was sent twice, or when no member could refresh. */
export async function leaders(rounds: number): Promise<readonly Line[]> {
  const lines: Line[] = []
  for (const loss of LOSSES) {
    const how = loss.foreseen
      ? "with the refresh worker running"
      : "and the refresh worker must start"
    print(
      `The leader of ${MEMBERS} quiet devices is ${loss.name}, then another needs a token, ${how}: ${rounds} times`,
    )
    const { arrivals, bares, noisy, times } = await withDevices(MEMBERS, (devices) =>
      losses(devices, loss, rounds),
    )
    if (noisy > 0) print(`  ${noisy} times the cluster was not quiet after ${QUIET_MS / 1_000} s`)
    head()
    row("until it has the token", times)
    row("  until its request is at the server", arrivals)
    row("a bare request", bares)
    const ofEtcd = loss.name === "killed" && loss.foreseen ? await etcdFailovers(rounds) : null
    lines.push({
      measured: `The leader is ${loss.name}, ${how}`,
      result: spreadOf(times),
      beside: {
        ...besideBare(medianOf(times), medianOf(bares)),
        ...(ofEtcd === null ? {} : { etcd: spreadOf(ofEtcd) }),
      },
    })
  }
  return lines
}

const spreadOf = (times: readonly number[]): string =>
  `median ${short(percentile(times, 0.5))} ms, at most ${short(percentile(times, 1))}`

async function losses(
  { authority, clientId, issuer, members }: Devices,
  { back, foreseen, lose }: Loss,
  rounds: number,
): Promise<Lost> {
  const measured: { readonly answer: Answers["get"]; readonly at: number }[] = []
  const other = await authority.mint()
  const bare = new ClientWithoutCluster(`${issuer}/token`, clientId, other.refresh_token)
  const bares: number[] = []
  let refreshes = 0
  let noisy = 0
  const refresh = async (asker: Member): Promise<Answers["get"]> => {
    refreshes += 1
    return asker.ask({ type: "get", mode: "force", timeoutMs: PATIENCE_MS })
  }
  for (let round = 0; round < rounds; round += 1) {
    const leader = await leaderOf(members)
    const others = members.filter((one) => one !== leader)
    const asker = others[round % others.length]
    if (asker === undefined) throw new Error("nobody is left")
    if (foreseen) await refresh(asker)
    if (!(await becomesQuiet(members, QUIET_MS))) noisy += 1
    bares.push(await bare.refresh())
    refreshes += 1
    await pause(RESTING_MS)
    await lose(leader)
    measured.push({ answer: await refresh(asker), at: refreshes - 1 })
    await back(leader)
  }
  const { served, spentTwice } = await authority.account()
  if (spentTwice > 0) throw new Error(`${spentTwice} tokens were spent twice`)
  return {
    times: measured.map(({ answer }) => answer.doneAt - answer.askedAt),
    bares,
    arrivals: measured.map(({ answer, at }) => (served[at]?.arrivedAt ?? 0) - answer.askedAt),
    noisy,
  }
}
