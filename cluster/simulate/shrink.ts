/**
 * Shrinks a failing story to the few steps that cause its violation, by delta debugging (Zeller and
 * Hildebrandt 2002). Each step draws its own random numbers, so it does the same without the
 * others.
 */

import type { SimulationReport } from "./story/story.ts"

/** A story with fewer steps is short, so this many runs take about a minute. */
const RUNS_MAX = 150

type Story = Pick<SimulationReport, "steps" | "violations">

/** @param run runs the story with only these steps. */
export async function shrink<Report extends Story>(
  failing: Report,
  run: (only: readonly number[]) => Promise<Report>,
): Promise<Report> {
  const kind = kindOf(failing)
  let smallest = failing
  let runs = 0
  const failsWithout = async (from: number, length: number): Promise<boolean> => {
    runs += 1
    const report = await run(smallest.steps.toSpliced(from, length).map(({ number }) => number))
    if (kindOf(report) !== kind) return false
    smallest = report
    return true
  }
  for (let length = smallest.steps.length; length > 0 && runs < RUNS_MAX;) {
    const before = smallest.steps.length
    for (let from = 0; from < smallest.steps.length && runs < RUNS_MAX;)
      if (!(await failsWithout(from, length))) from += length
    // Once a step is gone, an earlier one may have become needless.
    if (length > 1 || smallest.steps.length === before) length = Math.floor(length / 2)
  }
  return smallest
}

/** The first violation, without the members, versions and times that it names. */
function kindOf({ violations: [first] }: Story): string | undefined {
  return first?.replaceAll(/\d+/g, "").split(/[:;(]/)[0]
}
