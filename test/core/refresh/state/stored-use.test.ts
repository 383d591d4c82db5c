import { expect, test } from "vitest"

import { isReplacedIn, type StoredState } from "../../../../src/core/refresh/state/stored-use.ts"
import type { TokenPair } from "../../../../src/core/refresh/types.ts"

const pair = (epoch: number, generation: number, lineage: string, parent: string): TokenPair =>
  ({ epoch, generation, lineage, parent }) as TokenPair
const log = (newest: TokenPair, incarnation = 7): StoredState => ({
  epoch: newest.epoch,
  incarnation,
  pair: newest,
})

test.for<[string, StoredState, boolean]>([
  ["the same pair", log(pair(2, 5, "own", "old")), false],
  ["an earlier pair", log(pair(2, 4, "old", "older")), false],
  ["another pair of the same version", log(pair(2, 5, "other", "old")), false],
  ["its successor", log(pair(2, 6, "next", "own")), true],
  ["a much later pair", log(pair(2, 9, "latest", "later")), true],
  ["a later pair with the same token", log(pair(2, 6, "own", "own")), false],
  ["a later login", log(pair(3, 1, "new", "")), true],
  ["a later logout", { epoch: 3, incarnation: 7, pair: null }, true],
  ["an earlier logout", { epoch: 1, incarnation: 7, pair: null }, false],
  ["a later pair after another device's recovery", log(pair(2, 9, "latest", "later"), 8), true],
  ["its successor from before the recovery", log(pair(2, 6, "next", "own"), 6), true],
  ["another pair from before the recovery", log(pair(3, 9, "latest", "later"), 6), false],
  ["the same token from before the recovery", log(pair(2, 6, "own", "own"), 6), false],
])("a storage with %s", ([, stored, isReplaced]) => {
  expect(isReplacedIn(stored, pair(2, 5, "own", "old"), 7)).toBe(isReplaced)
})
