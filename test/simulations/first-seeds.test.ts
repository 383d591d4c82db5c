// @module-tag smoke

// A few seeds of the simulator, for `npm test`. `simulation.test.ts` runs more of them.

import { expect, test } from "vitest"

import { runSeed } from "../../cluster/simulate/story/story.ts"

test.each([1, 2, 3])("a cluster with random faults keeps every rule (seed %i)", async (seed) => {
  const { violations } = await runSeed(seed)

  expect(violations, `npm run simulate -- --replay ${seed}`).toEqual([])
})
