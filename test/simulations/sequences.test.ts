// Every short sequence of steps, on real members. `npm run search` tries four steps. To see what
// happens in one sequence, pass `console.log` to `runSequence`.

import { expect, test } from "vitest"

import { ALL_POLICIES, exploreSequences } from "../../cluster/simulate/sequences.ts"

test.each(ALL_POLICIES)("a working token survives any two steps under $type", async (policy) => {
  const { failures, outcomes } = await exploreSequences(policy, 2)

  expect(failures).toEqual([])
  expect(outcomes.survived).toBeGreaterThan(50)
})
