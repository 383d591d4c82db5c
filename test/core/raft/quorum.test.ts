// Compares the counting of a quorum with a slow and simple count (openraft#1802, etcd
// quorum/quick_test.go).
import * as fc from "fast-check"
import { expect, test } from "vitest"
import { majority, majorityValue, tally } from "../../../src/core/raft/quorum.ts"

const values = fc.array(fc.nat(20), { maxLength: 9 })

/**
 * Returns the highest value that more than half of the nodes have reached, by trying one value
 * after the other.
 */
function oracle(reached: readonly number[]): number {
  let highest = 0
  for (let value = 0; value <= 20; value += 1) {
    if (reached.filter((one) => one >= value).length * 2 > reached.length) highest = value
  }
  return highest
}

test("the majority's index is the highest that more than half of the voters reached", async () => {
  await fc.assert(
    fc.property(values, (reached) => {
      expect(majorityValue(reached)).toBe(oracle(reached))
    }),
    { seed: 1 },
  )
})

test("the majority's index does not depend on the order of the voters", async () => {
  await fc.assert(
    fc.property(values, (reached) => {
      const before = [...reached]
      const reversed = majorityValue([...reached].reverse())

      expect(majorityValue(reached)).toBe(reversed)
      expect(reached).toEqual(before)
    }),
    { seed: 2 },
  )
})

test("the majority's index never falls when one voter advances", async () => {
  await fc.assert(
    fc.property(values, fc.nat(8), (reached, which) => {
      const more = reached.map((value, i) => (i === which ? value + 1 : value))

      expect(majorityValue(more)).toBeGreaterThanOrEqual(majorityValue(reached))
    }),
    { seed: 3 },
  )
})

test("two majorities of the same voters always overlap", () => {
  for (let count = 1; count < 20; count += 1) expect(2 * majority(count)).toBeGreaterThan(count)
})

test("an election is won by more than half, lost when that is out of reach, else open", async () => {
  const voters = ["a", "b", "c", "d", "e"]
  const votes = fc.array(fc.tuple(fc.constantFrom(...voters, "x", "y"), fc.boolean()))
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 5 }), votes, (size, cast) => {
      const electorate = voters.slice(0, size)
      const map = new Map(cast)
      const yes = electorate.filter((id) => map.get(id) === true).length
      const no = electorate.filter((id) => map.get(id) === false).length

      const expected = yes * 2 > size ? "won" : (size - no) * 2 > size ? "open" : "lost"
      expect(tally(electorate, map)).toBe(expected)
    }),
    { seed: 4 },
  )
})
