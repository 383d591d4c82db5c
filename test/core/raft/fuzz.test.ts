// @module-tag long

// Runs random histories and checks every step. A failure prints the command that runs the same
// history again and shows its last steps.
import { expect, test } from "vitest"
import { fuzz } from "../../helpers/raft/fuzz.ts"

const replay = process.env["FUZZ_SEED"]

/**
 * Runs the histories of these seeds. Returns how many entries each of them committed on average,
 * since a history without commits would prove nothing.
 *
 * @throws if a history violates a property of Raft.
 */
function committedIn(first: number, count: number): number {
  let committed = 0
  for (let seed = first; seed < first + count; seed += 1) {
    committed += fuzz(seed, replay !== undefined).committed
  }
  return committed / count
}

test("Raft keeps its properties in chaos and serves again after it: 100 seeds, or FUZZ_SEED", () => {
  const perSeed = replay === undefined ? committedIn(1, 100) : committedIn(Number(replay), 1)

  expect(perSeed).toBeGreaterThan(10)
})

test.for([1, 501, 1_001, 1_501])(
  "Raft keeps its properties in chaos and serves again after it: 500 seeds from %i",
  { tags: "full" },
  (first) => {
    expect(committedIn(first, 500)).toBeGreaterThan(10)
  },
)

test("the Raft fuzzer makes the same history of a seed each time", () => {
  const seeds = [1, 7, 42, 1234]

  const once = seeds.map((seed) => fuzz(seed))
  const again = seeds.map((seed) => fuzz(seed, true))

  expect(again).toEqual(once)
  expect(new Set(once.map(({ hash }) => hash)).size).toBe(seeds.length)
})
