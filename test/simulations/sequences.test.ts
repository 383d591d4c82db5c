// Every short sequence of steps, on real members. `npm run search` tries four steps. To see what
// happens in one sequence, pass `console.log` to `runSequence`.

import { expect, test } from "vitest"

import { ALL_POLICIES, exploreSequences } from "../../cluster/simulate/sequences.ts"

for (const policy of ALL_POLICIES) {
  const tags = policy.type === "strict" || policy.type === "grace" ? [] : ["full"]
  test(`a working token survives any two steps under ${policy.type}`, { tags }, async () => {
    const { failures, outcomes } = await exploreSequences(policy, 2)

    expect(failures).toEqual([])
    expect(outcomes.survived).toBeGreaterThan(50)
  })
}
