// @module-tag long

import { expect, test } from "vitest"

import { NEWER_PAIRS } from "../../cluster/simulate/newer-pairs.ts"

test.for(Object.entries(NEWER_PAIRS))("%s", async ([, story]) => {
  await expect(story()).resolves.toBeUndefined()
})
