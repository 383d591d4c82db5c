/**
 * Kills the refreshing command, or makes its system call fail, at each of its writes, syncs,
 * renames and unlinks in turn. Only calls for files that continue to exist after the process count.
 */

import { pick } from "../simulate/world/pick.ts"
import type { Random } from "../../src/core/base/random.ts"
import { endProcess, servantsOf } from "../processes.ts"
import type { Lab } from "./lab.ts"
import { type Call, type Fault, runTraced } from "./strace.ts"

export interface Series {
  readonly name: string
  readonly what: Fault["what"]
  /** True if its refresh worker is killed too, as when the machine fails. */
  readonly withRefreshWorker: boolean
}

export const SERIES: readonly Series[] = [
  { name: "the command is killed", what: "signal=KILL", withRefreshWorker: false },
  {
    name: "the command and its refresh worker are killed",
    what: "signal=KILL",
    withRefreshWorker: true,
  },
  { name: "the disk fails", what: "error=EIO", withRefreshWorker: false },
  { name: "the disk is full", what: "error=ENOSPC", withRefreshWorker: false },
]

export interface Tally {
  points: number
  /** How often the call was reached and the fault happened. */
  hit: number
  doubts: number
  readonly violations: string[]
}

/**
 * Returns where a refresh can be hit: each call for a file of the profile, by its kind and its
 * number among the calls of that kind.
 */
export async function pointsOf(lab: Lab): Promise<readonly Omit<Fault, "what">[]> {
  const { calls, code } = await runTraced(lab.args("token", "--force"), {})
  if (code !== 0) throw new Error(`the command ended with ${code} without any fault`)
  const counts = new Map<string, number>()
  return calls.flatMap((call) => {
    const nth = (counts.get(call.name) ?? 0) + 1
    counts.set(call.name, nth)
    return isLasting(lab, call) ? [{ call: call.name, nth }] : []
  })
}

/** The index of a write-ahead log doesn't count, because it is made again from the log. */
function isLasting({ directory }: Lab, { name, path }: Pick<Call, "name" | "path">): boolean {
  return name !== "openat" && path.startsWith(directory.path) && !path.endsWith("-shm")
}

/** @param sample how many random points to try. Null tries all, in order. */
export async function runSeries(
  lab: Lab,
  series: Series,
  points: readonly Omit<Fault, "what">[],
  random: Random,
  sample: number | null,
  progress: (tally: Tally) => void,
): Promise<Tally> {
  const isWrite = ({ call }: Omit<Fault, "what">): boolean => /write|truncate/.test(call)
  const able = series.what === "error=ENOSPC" ? points.filter(isWrite) : points
  const chosen = sample === null ? able : Array.from({ length: sample }, () => pick(random, able))
  const tally: Tally = { points: 0, hit: 0, doubts: 0, violations: [] }
  for (const point of chosen) {
    const fault = { ...point, what: series.what }
    const wrong = await hit(lab, series, fault, tally)
    tally.points += 1
    if (wrong !== null) tally.violations.push(`${fault.call} ${fault.nth}, ${fault.what}: ${wrong}`)
    progress(tally)
  }
  return tally
}

async function hit(lab: Lab, series: Series, fault: Fault, tally: Tally): Promise<string | null> {
  // If the disk fails, the command waits for another process to refresh, until its timeout.
  const ran = await runTraced(lab.args("token", "--force", "--timeout", "5"), { fault })
  const { code, stdout, struck } = ran
  if (series.withRefreshWorker) {
    for (const { pid } of servantsOf(lab.directory.courierDb)) endProcess(pid)
  }
  lab.heard(code, stdout)
  const isKill = series.what === "signal=KILL"
  // Node also writes to its own threads, a different number of times in each run. If that fails,
  // Node aborts.
  const isElsewhere = struck !== null && !isLasting(lab, { name: fault.call, path: struck })
  if ((code !== 0 || !isKill) && !isElsewhere) tally.hit += 1
  if (isElsewhere) return (await lab.afterwards(true)).wrong
  // If the disk fails, the command may have printed the token before, or may still have the old
  // one.
  if (!isKill && ![0, 4, 5].includes(code ?? -1)) return `it ended with ${code}: ${stdout.trim()}`
  const { doubt, wrong } = await lab.afterwards(series.withRefreshWorker)
  if (doubt) tally.doubts += 1
  return wrong
}
