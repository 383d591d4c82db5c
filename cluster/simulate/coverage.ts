/**
 * Sums up what many simulations covered. A story in which little happened proves little, so it
 * doesn't count.
 */

import { EXCEPTIONS } from "./story/exception-names.ts"
import { unreached } from "./story/reach.ts"
import type { SimulationReport } from "./story/story.ts"

type Counts = Readonly<Record<string, number>>

export interface Coverage {
  readonly seeds: number
  /** The number of stories with at least 2 refreshes, 1 leader change and 3 faults. */
  readonly counting: number
  readonly refreshes: number
  readonly leaderChanges: number
  readonly simulatedMs: number
  readonly policies: Counts
  readonly faults: Counts
  readonly stages: Counts
  readonly sends: Counts
  readonly doubts: Counts
  readonly reached: Counts
  readonly exceptions: Counts
  readonly judged: Counts
  readonly days: Counts
  /** How many stories used each level of the log. */
  readonly levels: Counts
  /** The longest time from the last fault until the cluster had recovered. */
  readonly healedMs: number
}

export function noCoverage(): Coverage {
  return {
    seeds: 0,
    counting: 0,
    refreshes: 0,
    leaderChanges: 0,
    simulatedMs: 0,
    policies: {},
    faults: {},
    stages: {},
    sends: {},
    doubts: {},
    reached: {},
    exceptions: {},
    judged: {},
    days: {},
    levels: {},
    healedMs: 0,
  }
}

export function isCounting({ refreshes, leaderChanges, faults }: SimulationReport): boolean {
  const many = Object.values(faults).reduce((sum, one) => sum + one, 0)
  return refreshes >= 2 && leaderChanges >= 1 && many >= 3
}

export function withReport(before: Coverage, report: SimulationReport): Coverage {
  return {
    seeds: before.seeds + 1,
    counting: before.counting + (isCounting(report) ? 1 : 0),
    refreshes: before.refreshes + report.refreshes,
    leaderChanges: before.leaderChanges + report.leaderChanges,
    simulatedMs: before.simulatedMs + report.simulatedMs,
    policies: sum(before.policies, { [report.policy]: 1 }),
    faults: sum(before.faults, report.faults),
    stages: sum(before.stages, report.stages),
    sends: sum(before.sends, report.sends),
    doubts: sum(before.doubts, report.doubts),
    reached: sum(before.reached, report.reached),
    exceptions: sum(before.exceptions, report.exceptions),
    judged: sum(before.judged, report.judged),
    days: sum(before.days, report.days),
    levels: sum(before.levels, { [report.level]: 1 }),
    healedMs: Math.max(before.healedMs, report.healedMs),
  }
}

/** Returns the totals as one line. */
export function progressLine(coverage: Coverage, elapsedMs: number): string {
  const { seeds, counting, refreshes, leaderChanges, simulatedMs } = coverage
  const seconds = elapsedMs / 1_000
  const hours = simulatedMs / 3_600_000
  return (
    `${seeds} seeds (${counting} counting), ${refreshes} refreshes, ${leaderChanges} leader changes, ` +
    `${hours.toFixed(1)} h simulated, ${(hours / seconds).toFixed(2)} h/s, ${(seeds / seconds).toFixed(1)} seeds/s`
  )
}

/** Returns one line for each kind of event, and one for each exception, used or not. */
export function coverageLines(coverage: Coverage): readonly string[] {
  const { policies, faults, stages, sends, doubts, reached, exceptions, levels, healedMs } =
    coverage
  return [
    `policies: ${list(policies)}`,
    `faults: ${list(faults)}`,
    `stages: ${list(stages)}`,
    `sends: ${list(sends)}`,
    `doubts: ${list(doubts)}`,
    `rules reached: ${list(reached)}`,
    `rules not reached: ${unreached(reached).join(", ") || "none"}`,
    `judged with the default options: ${list(coverage.judged) || "none"}`,
    `judged call by call: ${list(coverage.days) || "none"}`,
    `levels of the log: ${list(levels)}`,
    `longest recovery: ${(healedMs / 1_000).toFixed(0)} s`,
    "exceptions used, with the invariants that they limit:",
    ...Object.entries(EXCEPTIONS).map(
      ([name, what]) => `${String(exceptions[name] ?? 0).padStart(7)}  ${name.padEnd(32)}${what}`,
    ),
  ]
}

function sum(a: Counts, b: Counts): Counts {
  const all = { ...a }
  for (const [name, count] of Object.entries(b)) all[name] = (all[name] ?? 0) + count
  return all
}

export function list(counts: Counts): string {
  return Object.entries(counts)
    .toSorted(([, a], [, b]) => b - a)
    .map(([name, count]) => `${name} ${count}`)
    .join(", ")
}
