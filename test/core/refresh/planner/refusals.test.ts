/**
 * When the next attempt is made after the server has rejected a refresh, but not because of the
 * refresh token.
 */

import { describe, expect, test } from "vitest"

import type { RefusalReason } from "../../../../src/core/oauth/types.ts"
import { withEarlierRefusals } from "../../../../src/core/refresh/planner/later-failure.ts"
import {
  HOUR_MS,
  refusalReport,
  refusedUntilMs,
  type RefusalView,
} from "../../../../src/core/refresh/planner/refusals.ts"
import { causeForDisplay, detailsOf } from "../../../../src/core/refresh/failure.ts"
import { type ClusterState, expiresAtMs } from "../../../../src/core/refresh/types.ts"
import { LOGIN, state, UNSPENT } from "../fixtures.ts"

const CAFE = "cafe1"
const OFFICE = "offic"
const LOGGED_IN = state(LOGIN)
const END_MS = LOGGED_IN.pair === null ? 0 : expiresAtMs(LOGGED_IN.pair)

/** Returns what the log keeps of the rejections after a failed connection. */
function earlierRefusals(now: ClusterState) {
  const entry = { type: "report", lock: 2, holder: "a", report: UNSPENT } as const
  return detailsOf(withEarlierRefusals(entry, now, END_MS).report) ?? null
}

/** Returns the state after the server has rejected once more, at `atMs`. */
function refused(
  before: ClusterState,
  atMs: number,
  network = CAFE,
  reason: RefusalReason = "place",
): ClusterState {
  const report = refusalReport(before, { atMs, code: "ip_restricted", network, reason })
  return {
    ...before,
    failures: before.failures + 1,
    lastFailure: report.cause,
    failureDetails: report,
    retry: { ...report, notBeforeMs: atMs + report.delayMs },
  }
}

function untilMs(after: ClusterState, view: Partial<RefusalView> = {}): number | null {
  const pausedUntilMs = after.retry?.notBeforeMs ?? -Infinity
  return refusedUntilMs(after, { network: CAFE, force: false, nowMs: 0, pausedUntilMs, ...view })
}

describe("attempts after a rejection that says nothing against the refresh token", () => {
  test("the first attempt comes when the access token expires, and then the backoff grows from a minute to a day", () => {
    let now = refused(LOGGED_IN, END_MS - 1_000)
    expect(untilMs(now)).toBe(END_MS + 1_000)

    const pauses = []
    for (let atMs = END_MS + 1_000; pauses.length < 8;) {
      now = refused(now, atMs)
      pauses.push((untilMs(now) ?? 0) - atMs)
      atMs = untilMs(now) ?? 0
    }
    expect(pauses.map((ms) => ms / 60_000)).toEqual([1, 3, 10, 30, 60, 60, 60, 1_440])
  })

  test("a rejected network is retried while the token is valid, and from a minute again after that", () => {
    let now = LOGGED_IN
    const minutes = []
    for (let atMs = END_MS - 24 * HOUR_MS; minutes.length < 10; atMs = untilMs(now) ?? 0) {
      now = refused(now, atMs)
      minutes.push(Math.round(((untilMs(now) ?? 0) - atMs) / 60_000))
    }

    expect(minutes).toEqual([1, 3, 10, 30, 60, 60, 60, 1_216, 1, 3])
  })

  test("after an unclear rejection, the backoff grows from a minute to a day", () => {
    let now = LOGGED_IN
    const minutes = []
    for (let atMs = END_MS + 1_000; minutes.length < 9; atMs = untilMs(now) ?? 0) {
      now = refused(now, atMs, CAFE, "unclear")
      minutes.push(((untilMs(now) ?? 0) - atMs) / 60_000)
    }

    expect(minutes).toEqual([1, 3, 10, 30, 60, 60, 60, 1_440, 1_440])
  })

  test("a refresh that is forced in the second after the token's expiry is sent when that second is over", () => {
    const now = refused(LOGGED_IN, END_MS + 100)

    expect(untilMs(now, { force: true, nowMs: END_MS + 200 })).toBe(END_MS + 1_000)
  })

  test("a forced refresh after a network failure only waits for that failure's backoff", () => {
    let now = LOGGED_IN
    for (let times = 0; times < 6; times += 1) now = refused(now, END_MS)
    const offline = { ...now, failureDetails: earlierRefusals(now) ?? {} }
    const view = { force: true, nowMs: END_MS + 5_000, pausedUntilMs: END_MS + 6_000 }

    expect(untilMs(offline, view)).toBe(END_MS + 6_000)
  })

  test("a device in another network tries at once, and after its rejection with the backoff", () => {
    const once = refused(LOGGED_IN, END_MS - 1_000)
    const twice = refused(once, END_MS - 500, OFFICE)

    expect(untilMs(once, { network: OFFICE })).toBe(-Infinity)
    expect(untilMs(twice, { network: "home1" })).toBe(END_MS)
    // The device that was rejected first does not count as one elsewhere.
    expect(untilMs(twice, { network: CAFE })).toBe(END_MS + 1_000)
  })

  test("another network causes an attempt at once, also when there is only one a day", () => {
    let now = LOGGED_IN
    for (let times = 0; times < 8; times += 1) now = refused(now, END_MS)

    expect(untilMs(now)).toBe(END_MS + 24 * HOUR_MS)
    expect(untilMs(now, { network: OFFICE })).toBe(-Infinity)
    expect(untilMs(now, { network: null })).toBe(END_MS + 24 * HOUR_MS)
  })

  test("a user can ask for another attempt once the access token has ended", () => {
    const now = refused(LOGGED_IN, END_MS - 1_000)

    expect(untilMs(now, { force: true, nowMs: END_MS - 500 })).toBe(END_MS + 1_000)
    expect(untilMs(now, { force: true, nowMs: END_MS + 1_000 })).toBe(-Infinity)
  })

  test("another network does not help where the server wants the access token to end first", () => {
    const now = refused(LOGGED_IN, END_MS - 1_000, CAFE, "early")

    expect(untilMs(now, { network: OFFICE })).toBe(END_MS + 1_000)
    expect(untilMs(refused(now, END_MS, CAFE, "early"))).toBe(END_MS + 60_000)
  })

  test("an attempt that never reached the server does not reset the count", () => {
    const twice = refused(refused(LOGGED_IN, END_MS), END_MS + HOUR_MS)
    const kept = earlierRefusals(twice)
    const offline = { ...twice, failureDetails: kept ?? {}, retry: null }

    expect(earlierRefusals({ ...LOGGED_IN, lastFailure: "ECONNREFUSED" })).toBeNull()
    expect(kept?.refusals?.attempts).toBe(3)
    expect(refused(offline, END_MS + 2 * HOUR_MS).failureDetails?.refusals?.attempts).toBe(4)
  })

  test("the status shows the reason and the server's code, but neither the count nor the network", () => {
    const { failureDetails, lastFailure } = refused(LOGGED_IN, END_MS)

    expect(causeForDisplay(lastFailure, failureDetails)).toBe("refused_place_ip_restricted")
    expect(causeForDisplay("http_429")).toBe("http_429")
    expect(causeForDisplay(null)).toBeNull()
  })

  test("the report asks programs before 0.4.0 to wait an hour at most", () => {
    const soon = refusalReport(LOGGED_IN, {
      atMs: END_MS - 1_000,
      code: "x",
      network: null,
      reason: "place",
    })
    const long = refusalReport(LOGGED_IN, {
      atMs: END_MS - 9 * HOUR_MS,
      code: "x",
      network: null,
      reason: "unclear",
    })

    expect([soon.delayMs, long.delayMs]).toEqual([1_000, HOUR_MS])
  })
})
