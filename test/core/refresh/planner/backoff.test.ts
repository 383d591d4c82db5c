import { expect, test } from "vitest"

import { backoffCeilingMs, backoffMs } from "../../../../src/core/refresh/planner/retry-times.ts"

test("the pause after a failure is at most a second, doubles with each further one, and never exceeds a minute", () => {
  const ceilings = [1, 2, 3, 4, 5, 6, 7, 8, 9_999].map((failures) => backoffCeilingMs(failures))

  expect(ceilings).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 60].map((seconds) => seconds * 1_000))
  expect(backoffCeilingMs(0)).toBe(1_000)
})

test("the pause after a failure is random, so that members do not retry together", () => {
  expect([0, 0.25, 0.5, 1].map((drawn) => backoffMs(3, () => drawn))).toEqual([
    0, 1_000, 2_000, 4_000,
  ])
})
