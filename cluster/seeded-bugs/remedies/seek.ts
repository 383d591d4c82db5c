/**
 * Tries pairs of remedies until one breaks a rule, and prints the rule as one line of JSON. The
 * first numbers stand for the gate's trials. ../run.ts starts this in a copy with a bug.
 */

import "../../simulate/speed.ts"
import { KEY_TRIALS } from "../../simulate/remedies/key-trials.ts"
import { parseTrial, runTrial, trialsIn } from "../../simulate/remedies/search.ts"

const TRIALS = [...KEY_TRIALS.map(parseTrial), ...trialsIn(1)]

const last = Number(process.argv[2] ?? TRIALS.length)
const first = Number(process.argv[3] ?? 1)
let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
for (const [at, trial] of TRIALS.slice(first - 1, last).entries()) {
  const rule = await runTrial(trial)
  if (rule === null) continue
  found = { seed: first + at, rule }
  break
}
process.stdout.write(`${JSON.stringify(found)}\n`)
