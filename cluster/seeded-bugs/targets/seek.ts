/** Does the same as ../refresh/seek.ts. The numbers stand for the cases of `LOST_TARGETS`. */

import { LOST_TARGETS, runLostTarget } from "../../simulate/lost-targets.ts"

const last = Number(process.argv[2] ?? LOST_TARGETS.length)
const first = Number(process.argv[3] ?? 1)
let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
for (const [at, lost] of LOST_TARGETS.slice(first - 1, last).entries()) {
  try {
    await runLostTarget(lost)
  } catch (error) {
    found = { seed: first + at, rule: error instanceof Error ? error.message : String(error) }
    break
  }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
