import { readFileSync } from "node:fs"

import { expect, test } from "vitest"

import { LAST_RESORT_MS } from "../../../cluster/simulate/story/invariants.ts"
import { LATE_MS } from "../../../cluster/simulate/world/request.ts"
import {
  CLOCK_UNCERTAINTY_MS,
  CONFIRM_OPTIONAL_MS,
  CONFIRM_REQUIRED_MS,
  CONFIRMATION_LIFE_MS,
  ORDER_SEND_TIMEOUT_MS,
  ORDER_ACCEPT_TIMEOUT_MS,
  PEER_CLOCK_ERROR_MS,
  REQUEST_LIFE_MS,
  RESPONSE_TIMEOUT_MS,
  LATE_ARRIVAL_MS,
  RESEND_ASK_MS_MAX,
  RESEND_DELAY_MS_MAX,
  WINDOW_MARGIN_MS_MIN,
} from "../../../src/core/refresh/timings.ts"

test("a worker that takes an order still has time to connect", () => {
  expect(ORDER_ACCEPT_TIMEOUT_MS).toBeLessThan(ORDER_SEND_TIMEOUT_MS)
})

test("a worker has given up before the wait for its request ends, by any member's clock", () => {
  const clockErrorMs = CLOCK_UNCERTAINTY_MS + PEER_CLOCK_ERROR_MS

  expect(ORDER_SEND_TIMEOUT_MS + RESPONSE_TIMEOUT_MS + clockErrorMs).toBeLessThanOrEqual(
    REQUEST_LIFE_MS,
  )
})

test("the short wait after a timeout does not outlast the long wait", () => {
  expect(RESPONSE_TIMEOUT_MS + LATE_ARRIVAL_MS).toBeLessThanOrEqual(REQUEST_LIFE_MS)
})

test("an attempt to reach a quorum ends before its result expires", () => {
  expect(Math.max(CONFIRM_OPTIONAL_MS, CONFIRM_REQUIRED_MS)).toBeLessThan(CONFIRMATION_LIFE_MS)
})

test("a resend that waits for the peers is still ordered within the grace window", () => {
  expect(RESEND_ASK_MS_MAX).toBeLessThan(RESEND_DELAY_MS_MAX)
  expect(RESEND_DELAY_MS_MAX).toBeLessThanOrEqual(WINDOW_MARGIN_MS_MIN)
})

test("the timings fit those that released versions rely on", () => {
  expect(REQUEST_LIFE_MS).toBeGreaterThanOrEqual(150_000)
  expect(ORDER_SEND_TIMEOUT_MS).toBeLessThanOrEqual(15_000)
  expect(RESPONSE_TIMEOUT_MS).toBeLessThanOrEqual(120_000)
})

test("simulated requests arrive after their worker has given up, but before any resend", () => {
  expect(LATE_MS).toBeGreaterThan(RESPONSE_TIMEOUT_MS)
  expect(LAST_RESORT_MS).toBeGreaterThan(LATE_MS)
  expect(LAST_RESORT_MS).toBeLessThanOrEqual(REQUEST_LIFE_MS)
})

test("the guarantees state the life of a request", () => {
  const page = readFileSync(
    new URL("../../../docs/concepts/guarantees.md", import.meta.url),
    "utf8",
  )

  expect(page).toContain(`within ${REQUEST_LIFE_MS / 1_000} seconds`)
})
