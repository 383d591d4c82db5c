/** Does the same as ../refresh/seek.ts, with fleets. */

import { runFleetSeed } from "../../simulate/fleet/story.ts"

const last = Number(process.argv[2] ?? 2_000)
const first = Number(process.argv[3] ?? 1)
let found: { readonly seed: number | null; readonly rule: string } = { seed: null, rule: "" }
for (let seed = first; seed <= last && found.seed === null; seed += 1) {
  const { violations } = await runFleetSeed(seed)
  const [rule] = violations
  if (rule !== undefined) found = { seed, rule }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
