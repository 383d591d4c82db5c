/** Prints the summary of a run, and decides its exit code. */

import { DEFAULT_MINUTES, type Options } from "./options.ts"
import type { Run, Tally } from "./tally.ts"
import { now, type World } from "./world.ts"

type Faults = Extract<Options, { type: "faults" }>

/** With fewer refreshes per minute, a run proves nothing. */
const REFRESHES_PER_MINUTE_MIN = 3

export function progressLine({ account, history }: World, tally: Tally): string {
  const seconds = ((now() - tally.openedAt) / 1_000).toFixed(0).padStart(5)
  const refreshes = account.events.filter(({ type }) => type === "committed").length
  const { doubts, faults, rounds } = tally
  return `${seconds} s  round ${rounds}, ${refreshes} refreshes, ${faults} faults, ${doubts} answers lost, ${history.violations.length} violations`
}

/** @returns the exit code */
export async function verdict(
  world: World,
  tally: Tally,
  { minutes, print, seed, store }: Omit<Run, "stop"> & Pick<Faults, "store">,
): Promise<number> {
  const { account, ground, history } = world
  const { familiesRevoked, posts, refreshes, rejected, tokensSentTwice } = await account.counters()
  history.reckon(tokensSentTwice, familiesRevoked)
  print(progressLine(world, tally))
  print("what the faults hit:")
  for (const line of tally.histogram()) print(line)
  if (ground.disk.missing !== null) print(`left out: full disk, ${ground.disk.missing}`)
  print(
    "clock jumps only change the clocks of the members' processes, not of refresh workers and the server",
  )
  print(
    `the server counted ${refreshes} refreshes, ${posts} POSTs, ${tokensSentTwice} tokens spent twice, ${familiesRevoked} logins revoked, ${rejected} refusals`,
  )
  const served = history.behind.filter(({ hash }) => hash !== null).length
  print(
    `${tally.kills} kills -9; ${history.behind.length} times a new process first had an older pair than its predecessor, and ${served} times it gave that to a caller`,
  )
  print(`time until all agreed after the last fault of a round: ${tally.converged()}`)
  print(
    `${tally.doubts} times a fault lost the answer, which no client can prevent, so the user would have had to log in`,
  )
  if (world.hasDefaultPolicy)
    print(`${history.excused.length} times the lock holder then resent the token, which is excused`)
  for (const violation of history.violations) print(`VIOLATION ${violation}`)
  if (history.violations.length > 0) {
    print(
      `again: npm run nemesis -- --seed ${seed} --minutes ${minutes}${store === null ? "" : ` --store ${store}`}${world.hasDefaultPolicy ? " --policy default" : ""}`,
    )
    return 1
  }
  print(
    history.excused.length === 0
      ? "no violation: no token was spent twice, no recorded pair was lost, and no login was needed"
      : "no violation: no other token was spent twice, and no recorded pair was lost",
  )
  const why = doesNotCount(tally, refreshes, minutes)
  if (why !== null) print(`does not count: ${why}`)
  return why === null ? 0 : 3
}

function doesNotCount(tally: Tally, refreshes: number, minutes: number): string | null {
  const perMinute = refreshes / ((now() - tally.beganAt) / 60_000)
  if (perMinute < REFRESHES_PER_MINUTE_MIN) {
    return `${perMinute.toFixed(1)} refreshes a minute, ${REFRESHES_PER_MINUTE_MIN} at least`
  }
  if (tally.empty.length === 0 || minutes < DEFAULT_MINUTES) return null
  return `no fault hit ${tally.empty.join(", ")}`
}
