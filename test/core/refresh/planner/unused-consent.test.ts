import { expect, test } from "vitest"

import { PendingTakeoverConsent } from "../../../../src/core/refresh/planner/unused-consent.ts"
import { NO_LOCK } from "../../../../src/core/refresh/types.ts"

const at = (ms: number) => ({ now: ms, wall: ms })

function inUse(): PendingTakeoverConsent {
  const consent = new PendingTakeoverConsent(() => 0)
  consent.given(at(0))
  consent.attemptBegins(NO_LOCK, true)
  return consent
}

test("a consent is kept until the server's Retry-After has passed", () => {
  const consent = inUse()
  consent.notProcessed(600_000, at(0))

  expect(consent.wasLocal).toBe(true)
  expect(consent.retryAtMs(null, at(0))).toBe(600_000)
  expect(consent.retryAtMs(NO_LOCK, at(0))).toBe(600_000)
})

test("a consent expires after two minutes if the server is unreachable", () => {
  const consent = inUse()
  consent.notProcessed(null, at(0))

  expect(consent.retryAtMs(null, at(119_000))).toBe(119_000)
  expect(consent.retryAtMs(null, at(121_000))).toBeNull()
})

test("a request that the server may have processed uses the consent up", () => {
  const consent = inUse()
  consent.processed()
  consent.notProcessed(null, at(0))

  expect(consent.retryAtMs(null, at(0))).toBeNull()
})
