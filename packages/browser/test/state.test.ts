// @module-tag smoke

import { expect, onTestFinished, test, vi } from "vitest"

import { FIRST_STATE, applyGatewayEvent } from "../src/state.ts"

/** The gateway's clock says 9,000 s, so the token may be refreshed in 20 s. */
const SENT = {
  access_token: "a",
  token_type: "Bearer",
  epoch: 1,
  generation: 2,
  expires_in: 300,
  expires_at: 9_300,
  refreshable_at: 9_020,
}

test.each([
  ["min_ttl", { unmet: "minTtlMs", refreshableAt: 21_000 }],
  ["rejected", { unmet: "rejected", refreshableAt: 21_000 }],
  ["force", { unmet: "force", refreshableAt: 21_000 }],
  ["a reason of a later release", {}],
  [undefined, {}],
])("a tab reads a token by its own clock if `unmet` is %s", (unmet, expected) => {
  vi.useFakeTimers({ toFake: ["Date"], now: 1_000 })
  onTestFinished(() => void vi.useRealTimers())

  expect(applyGatewayEvent(FIRST_STATE, "token", { ...SENT, unmet }).token).toEqual({
    accessToken: "a",
    tokenType: "Bearer",
    epoch: 1,
    generation: 2,
    expiresAt: 301_000,
    scope: null,
    source: "gateway",
    ...expected,
  })
})
