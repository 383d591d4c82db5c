/** Does the same as ../refresh/seek.ts. The numbers stand for the cases of `HELD_LOCKS`. */

import { HELD_LOCKS, runHeldLock } from "../../simulate/safe-to-close.ts"

const last = Number(process.argv[2] ?? HELD_LOCKS.length)
const first = Number(process.argv[3] ?? 1)
let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
for (const [at, held] of HELD_LOCKS.slice(first - 1, last).entries()) {
  try {
    await runHeldLock(held)
  } catch (error) {
    found = { seed: first + at, rule: error instanceof Error ? error.message : String(error) }
    break
  }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
