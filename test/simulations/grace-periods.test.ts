// @module-tag long

import { expect, test } from "vitest"

import { GRACE_PERIODS } from "../../cluster/simulate/grace-periods.ts"

test.for(Object.entries(GRACE_PERIODS))("%s", async ([, story]) => {
  await expect(story()).resolves.toBeUndefined()
})
