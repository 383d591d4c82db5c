/**
 * Runs ordinary days until the judge finds a broken rule, and prints the rule as one line of JSON.
 * ../run.ts starts this in a copy with a bug.
 */

import { liveSeededDay } from "../../simulate/days/day-steps.ts"

const last = Number(process.argv[2] ?? 500)
const first = Number(process.argv[3] ?? 1)
let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
for (let seed = first; seed <= last && found.seed === null; seed += 1) {
  const { violation } = await liveSeededDay(seed)
  if (violation !== null) found = { seed, rule: violation }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
