import { expect, test } from "vitest"
import { PendingProposals } from "../../../../src/core/refresh/planner/pending-proposals.ts"

const pendingProposals = (drawn = 0): PendingProposals => new PendingProposals(() => drawn)

test("a proposal that is in progress is not repeated", () => {
  const known = pendingProposals()

  expect(known.begin("a", 0)).toBe(0)
  expect(known.begin("a", 9_999)).toBe(Infinity)
  expect(known.begin("b", 9_999)).toBe(0)
})

test("a proposal that was committed without effect is repeated a second later", () => {
  const known = pendingProposals()
  known.begin("a", 0)
  known.ended("a", "committed", 500)

  expect(known.begin("a", 1_499)).toBe(1_500)
  expect(known.begin("a", 1_500)).toBe(0)
  expect(known.begin("a", 1_500)).toBe(Infinity)
})

test("a proposal that was rejected is repeated after a random 50 to 300 ms", () => {
  const pauses = [0, 0.5, 0.999].map((drawn) => {
    const known = pendingProposals(drawn)
    known.ended("a", "refused", 1_000)
    return known.begin("a", 1_000)
  })

  expect(pauses).toEqual([1_050, 1_175, 1_299])
})

test("a new current pair clears the pauses of proposals, and not those that are in progress", () => {
  const known = pendingProposals()
  known.begin("under way", 0)
  known.ended("paused", "committed", 0)
  known.clear()

  expect(known.begin("under way", 0)).toBe(Infinity)
  expect(known.begin("paused", 0)).toBe(0)
})
