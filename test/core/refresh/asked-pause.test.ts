/** A server may ask for a longer pause than an entry of the log can hold. */

import { assert, expect, test } from "vitest"

import { classify } from "../../../src/core/oauth/answers/outcome.ts"
import { causeForDisplay, type Failure } from "../../../src/core/refresh/failure.ts"
import { refusalReport } from "../../../src/core/refresh/planner/refusals.ts"
import { RetryTimes } from "../../../src/core/refresh/planner/retry-times.ts"
import type { ClusterState } from "../../../src/core/refresh/types.ts"
import { decodeEntry, encodeEntry } from "../../../src/io/wire/entries.ts"
import {
  LOGGED_PAUSE_MS_MAX,
  packFailure,
  withLoggableDelay,
} from "../../../src/io/wire/released-failures.ts"
import { LOGIN, state } from "./fixtures.ts"

const HOUR_MS = 3_600_000
const ANSWERED_MS = 1_800_000_000_000

function answerOf(status: number, retryAfter: string, body = "{}") {
  return classify(
    {
      startedAtMs: ANSWERED_MS,
      finishedAtMs: ANSWERED_MS,
      connected: true,
      bodySent: true,
      response: {
        status,
        headers: [
          ["content-type", "application/json"],
          ["retry-after", retryAfter],
        ],
        body: Buffer.from(body),
        complete: true,
      },
      failure: null,
    },
    false,
  )
}

/** Returns the cluster's state after the server has asked for this pause. */
function pausedState(delayMs: number, failure: Failure = { cause: "http_429" }): ClusterState {
  const report = withLoggableDelay({
    type: "retry-later",
    ...failure,
    delayMs,
    notBeforeMs: ANSWERED_MS + delayMs,
  })
  if (report.type !== "retry-later") throw new Error("another type of report")
  const { type: _, ...retry } = report
  return { ...state(LOGIN), lastFailure: report.cause, failureDetails: retry, retry }
}

test("a Retry-After of a day is kept as it is", () => {
  expect(answerOf(429, "86400")).toMatchObject({ type: "retry-later", delayMs: 24 * HOUR_MS })
  expect(answerOf(403, "86400", '{"message":"quota"}')).toMatchObject({ askedMs: 24 * HOUR_MS })
})

test("the log says an hour, as released programs require, and the cause has the rest", () => {
  const { lastFailure, retry } = pausedState(24 * HOUR_MS)

  assert(retry !== null)
  expect(packFailure(retry)).toEqual({
    cause: "later_140_http_429",
    delayMs: LOGGED_PAUSE_MS_MAX,
    notBeforeMs: ANSWERED_MS + HOUR_MS,
  })
  const report = { type: "retry-later", ...retry } as const
  const entry = { type: "report", lock: 1, holder: "a.1", report } as const
  expect(decodeEntry(encodeEntry(entry))).toEqual(entry)
  expect(retry.askedMs).toBe(24 * HOUR_MS)
  expect(causeForDisplay(lastFailure, retry)).toBe("http_429")
})

test("a device waits for the whole pause, however long it is", () => {
  const times = new RetryTimes("a.1", 0)
  const before = state(LOGIN)
  const after = { ...pausedState(24 * HOUR_MS), failures: 1 }
  times.applied(before, after, { now: 0, wall: ANSWERED_MS })
  times.endPause()

  const heldMs = (now: number) => times.heldUntil(after, { now, wall: ANSWERED_MS + now })
  expect(heldMs(2 * HOUR_MS)).toBe(24 * HOUR_MS)
  expect(heldMs(24 * HOUR_MS)).toBeNull()
})

test("no network and no user brings an attempt forward if the server named the time of a rejection", () => {
  const network = "offic"
  const answer = { reason: "place", code: "http_403", network: "cafe1", atMs: ANSWERED_MS } as const
  const { delayMs, ...failure } = refusalReport(state(LOGIN), { ...answer, askedMs: 5 * HOUR_MS })
  const refused = pausedState(delayMs, failure)
  const times = new RetryTimes("a.1", 0, { network: () => network })
  times.applied(state(LOGIN), { ...refused, failures: 1 }, { now: 0, wall: ANSWERED_MS })
  times.endPause()

  expect(refused.failureDetails?.refusals).toMatchObject({
    attempts: 2,
    networks: ["cafe1"],
  })
  const at = { now: HOUR_MS, wall: ANSWERED_MS + HOUR_MS }
  expect(times.heldUntil(refused, at, true)).toBe(5 * HOUR_MS)
})

test("a boot restarts a delay that the server asked for, but not the backoff after a rejection", () => {
  const wall = ANSWERED_MS + 48 * HOUR_MS
  const heldMs = (after: ClusterState) =>
    new RetryTimes("a.1", 0).heldUntil(after, { now: 0, wall, knownSinceMs: Infinity })
  const refusals = { attempts: 9, reason: "place", networks: [], isOlder: false } as const
  const misconfigured = { cause: "invalid_client", atMs: ANSWERED_MS }

  expect(heldMs(pausedState(HOUR_MS))).toBe(HOUR_MS)
  expect(heldMs(pausedState(HOUR_MS, { cause: "http_403", refusals }))).toBeNull()
  expect(heldMs({ ...state(LOGIN), misconfigured })).toBeNull()
})
