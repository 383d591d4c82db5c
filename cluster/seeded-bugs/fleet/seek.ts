/** Does the same as ../refresh/seek.ts, with fleets. */

import { runFleetSeed } from "../../simulate/fleet/story.ts"

const seeds = Number(process.argv[2] ?? 2_000)
let found: { readonly seed: number | null; readonly rule: string } = { seed: null, rule: "" }
for (let seed = 1; seed <= seeds && found.seed === null; seed += 1) {
  const { violations } = await runFleetSeed(seed)
  const [rule] = violations
  if (rule !== undefined) found = { seed, rule }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
