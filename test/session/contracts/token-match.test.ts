import { expect, test } from "vitest"

import { tokenFits } from "../../../src/session/contracts/token-match.ts"

test("a token is returned if it is valid for long enough and was not rejected", () => {
  // The SHA-256 of "at-3".
  const digest = "sha256:5FA241B1B74CA094AACFB825900A305FE6A88E2129512F5AFEC2D50F7F03D1C0"

  expect(tokenFits("at-3", 1, {})).toBe(true)
  expect(tokenFits("at-3", 0, {})).toBe(false)
  expect(tokenFits("at-3", 600_000, { minTtlMs: 600_000 })).toBe(true)
  expect(tokenFits("at-3", 600_000, { minTtlMs: 600_001 })).toBe(false)
  expect(tokenFits("at-3", 600_000, { rejected: "at-3" })).toBe(false)
  expect(tokenFits("at-3", 600_000, { rejected: "at-2" })).toBe(true)
  expect(tokenFits("at-3", 600_000, { rejected: digest })).toBe(false)
  expect(tokenFits("at-3", 600_000, { rejected: `sha256:${"0".repeat(64)}` })).toBe(true)
})
