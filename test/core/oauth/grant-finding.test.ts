import { expect, test } from "vitest"

import { isGrantFinding } from "../../../src/core/oauth/grant-finding.ts"

test.each(["coexist", "suspected", "single"])("the stored finding %s is recognised", (type) => {
  expect(isGrantFinding({ type, atMs: 1 })).toBe(true)
})

test.each([null, { type: "single" }, { type: "single", atMs: "1" }, { type: "other", atMs: 1 }])(
  "%j is not a finding",
  (value) => {
    expect(isGrantFinding(value)).toBe(false)
  },
)
