/**
 * Runs the fuzzer until it finds a fault, and prints it as one line of JSON. ../run.ts starts this
 * in a copy with a bug.
 */

import { fuzz } from "../../../test/helpers/raft/fuzz.ts"

const last = Number(process.argv[2] ?? 200)
const first = Number(process.argv[3] ?? 1)

function seek(): { seed: number | null; rule: string } {
  for (let seed = first; seed <= last; seed += 1) {
    try {
      fuzz(seed)
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error)
      return { seed, rule: text.replace(/^seed=\d+ |\n[^]*/g, "").slice(0, 120) }
    }
  }
  return { seed: null, rule: "" }
}

process.stdout.write(`${JSON.stringify(seek())}\n`)
