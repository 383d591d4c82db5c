// Every short sequence of steps, on real members. To see what happens in one, pass `console.log`
// to `runSequence`.

import { expect, test } from "vitest"

import { exploreSequences } from "../../cluster/simulate/sequences.ts"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"

const POLICIES: readonly ReplayPolicy[] = [
  { type: "strict" },
  { type: "confirm" },
  { type: "grace", windowSeconds: 30, answers: "new" },
  { type: "reject" },
  { type: "multi-use" },
  { type: "idempotent" },
]

test.each(POLICIES)("a working token survives any two steps under $type", async (policy) => {
  const { failures, outcomes } = await exploreSequences(policy, 2)

  expect(failures).toEqual([])
  expect(outcomes.survived).toBeGreaterThan(50)
})

test.each(POLICIES)(
  "a working token survives any four steps under $type",
  { tags: "full" },
  async (policy) => {
    expect((await exploreSequences(policy, 4)).failures).toEqual([])
  },
)
