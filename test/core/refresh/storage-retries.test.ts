import { expect, test } from "vitest"

import { storagePauseMs } from "../../../src/core/refresh/storage-retries.ts"

test.for([
  ["unchanged", true, [1, 1.5, 2.25, 10]],
  ["unchanged", false, [1, 1.5, 2.25, 300]],
  ["failed", true, [1, 1.5, 2.25, 4]],
  ["failed", false, [1, 1.5, 2.25, 300]],
  ["denied", true, [30, 30, 30, 30]],
  ["denied", false, [30, 300, 300, 300]],
  ["server_failed", true, [10, 50, 50, 50]],
] as const)("the pauses for %s, if awaited is %s, are %j s", ([reason, isAwaited, seconds]) => {
  const pauses = [1, 2, 3, 9_999].map((attempts) => storagePauseMs({ attempts, isAwaited, reason }))
  expect(pauses.map((ms) => ms / 1_000)).toEqual(seconds)
})

test("Retry-After lengthens a pause up to an hour, and shortens none", () => {
  const pauseMs = (retryAfterMs: number): number =>
    storagePauseMs({ attempts: 1, isAwaited: true, reason: "denied", retryAfterMs })
  expect([1_000, 90_000, 1e12].map(pauseMs)).toEqual([30_000, 90_000, 3_600_000])
})
