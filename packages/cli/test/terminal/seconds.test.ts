import { expect, test } from "vitest"

import { durationOptionParser } from "../../src/terminal/seconds.ts"

const read = durationOptionParser(1_000, 86_400_000)

test.each([
  ["600", 600_000],
  ["1.5", 1_500],
  ["90s", 90_000],
  ["10m", 600_000],
  [" 2 H ", 7_200_000],
  ["1d", 86_400_000],
  ["2500ms", 2_500],
])("the duration %j means %i ms", (text, ms) => {
  expect(read(text)).toBe(ms)
})

test.each(["", "m", "-1", "0", "25h", "10 minutes", "1m30"])(
  "the duration %j is rejected, and the error shows an example and the limits",
  (text) => {
    expect(() => read(text)).toThrow("such as 90s, 10m or 2h, 1 s to 24 h")
  },
)
