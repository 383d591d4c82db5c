/** Does the same as ../refresh/seek.ts, with members that run released programs beside today's. */

import { runSeeds } from "../../simulate/pool.ts"

const last = Number(process.argv[2] ?? 2_000)
const first = Number(process.argv[3] ?? 1)
const { violations } = await runSeeds({
  from: first,
  seeds: last - first + 1,
  workers: 2,
  isMixed: true,
})
const found = violations[0]
const rule = found?.violations[0]?.split("\n")[0] ?? ""
process.stdout.write(`${JSON.stringify({ seed: found?.seed ?? null, rule })}\n`)
