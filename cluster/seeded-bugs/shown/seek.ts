/** Does the same as ../refresh/seek.ts. The numbers stand for the stories of `NEWER_PAIRS`. */

import { NEWER_PAIRS } from "../../simulate/newer-pairs.ts"

const STORIES = Object.values(NEWER_PAIRS)

const last = Number(process.argv[2] ?? STORIES.length)
const first = Number(process.argv[3] ?? 1)
let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
for (const [at, story] of STORIES.slice(first - 1, last).entries()) {
  try {
    await story()
  } catch (error) {
    found = { seed: first + at, rule: error instanceof Error ? error.message : String(error) }
    break
  }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
