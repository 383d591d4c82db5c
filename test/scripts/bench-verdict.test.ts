import { expect, test } from "vitest"

import { verdictOf } from "../../bench/events/compare.ts"

test.each([
  [[107, 108, 109, 110, 900], "ok"],
  [[90, 100, 120, 130, 140], "within the noise"],
  [[90, 111, 112, 113, 114], "SLOWER"],
  [[900], "too few rounds"],
])("beside a release that takes about 100 ms, %j gets the verdict %j", (times, verdict) => {
  expect(verdictOf(times, [98, 99, 100, 101, 500])).toBe(verdict)
})
