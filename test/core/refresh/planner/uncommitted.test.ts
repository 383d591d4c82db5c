// The chain of pairs that the log doesn't have yet: which pair follows which, even if the server
// keeps the refresh token.

import { expect, test } from "vitest"

import { UncommittedPairs } from "../../../../src/core/refresh/planner/uncommitted.ts"
import type { ResultEntry, TokenPair } from "../../../../src/core/refresh/types.ts"
import { LOGIN, pair, result, state } from "../fixtures.ts"

const link = (of: TokenPair): ResultEntry => ({
  type: "result",
  pair: of,
  lock: null,
  signature: new Uint8Array(),
})

const generations = (chain: UncommittedPairs, from: number): readonly number[] =>
  chain.successorsOf(pair(from)).map((one) => one.pair.generation)

test("uncommitted pairs are followed from the current pair to the last one", () => {
  const chain = new UncommittedPairs()
  for (const generation of [2, 3]) chain.keep(link(pair(generation)))

  expect(generations(chain, 1)).toEqual([2, 3])
  expect(generations(chain, 3)).toEqual([])
  expect(chain.successorsOf(null)).toEqual([])
})

// Found by the simulator: if a refresh keeps the refresh token, both pairs have the same name. The
// search for the successor never ended then, and the application froze.
test("an uncommitted pair that kept its refresh token is found once", () => {
  const chain = new UncommittedPairs()
  chain.keep(link(pair(2, { lineage: "1.1" })))
  chain.keep(link(pair(3, { lineage: "1.1", parent: "1.1" })))

  expect(generations(chain, 1)).toEqual([2, 3])
})

test("an uncommitted pair follows its parent only, and of several the last one counts", () => {
  const chain = new UncommittedPairs()
  chain.keep(link(pair(2, { parent: "other" })))
  expect(chain.successorOf(pair(1))).toBeNull()

  for (const lineage of ["first", "second"]) chain.keep(link(pair(2, { lineage })))
  chain.keep(link(pair(2, { lineage: "first" })))
  expect(chain.successorOf(pair(1))?.pair.lineage).toBe("second")
})

test("an uncommitted pair that the log rejects is dropped, and others with the same parent are kept", () => {
  const chain = new UncommittedPairs()
  const [first, second] = ["first", "second"].map((lineage) => link(pair(2, { lineage })))
  for (const one of [first, second]) if (one !== undefined) chain.keep(one)
  if (second !== undefined) chain.drop(second)
  chain.drop(link(pair(3, { lineage: "first" })))
  chain.drop(link(pair(2, { lineage: "first", epoch: 2 })))

  expect(chain.successorOf(pair(1))?.pair.lineage).toBe("first")
})

test("uncommitted pairs older than the current one are dropped, and those of a later login are kept", () => {
  const chain = new UncommittedPairs()
  for (const generation of [2, 3]) chain.keep(link(pair(generation)))
  const later = link(pair(1, { epoch: 2, generation: 2, parent: "2.1" }))
  chain.keep(later)

  chain.prune(state(LOGIN, result(2)))
  expect(generations(chain, 1)).toEqual([])
  expect(generations(chain, 2)).toEqual([3])
  chain.prune({ ...state(LOGIN), epoch: 1, pair: null })
  expect(generations(chain, 2)).toEqual([])
  expect(chain.successorOf(pair(1, { epoch: 2 }))).toBe(later)
  chain.prune({ ...state(LOGIN), epoch: 3, pair: pair(1, { epoch: 3 }) })
  expect(chain.successorOf(pair(1, { epoch: 2 }))).toBeNull()
})
