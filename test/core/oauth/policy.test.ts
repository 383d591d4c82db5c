/** Reads replay policies from text, and dates from headers. */

import { expect, test } from "vitest"
import {
  formatReplayPolicy,
  parseReplayPolicy,
  replayPolicyProblem,
} from "../../../src/core/oauth/policy.ts"
import { parseHttpDate } from "../../../src/core/oauth/dates.ts"
import { retryDelayMs } from "../../../src/core/oauth/answers/headers.ts"
import { NOW_MS } from "./exchanges.ts"

test.each([
  "strict",
  "reject",
  "multi-use",
  "confirm",
  "idempotent",
  "grace:30:same",
  "grace:1:new",
])("the replay policy %s is parsed and formatted unchanged", (text) => {
  const parsed = parseReplayPolicy(text)

  expect(parsed.ok && formatReplayPolicy(parsed.value)).toBe(text)
  expect(parsed.ok && replayPolicyProblem(parsed.value)).toBe(null)
})

test("the replay policy grace:30 expects a new pair in answer to a resend", () => {
  expect(parseReplayPolicy("grace:30")).toEqual({
    ok: true,
    value: { type: "grace", windowSeconds: 30, answers: "new" },
  })
})

test.each([
  "",
  "Strict",
  "grace",
  "grace:",
  "grace:x",
  "grace:0",
  "grace:-1",
  "grace:1.5",
  "grace:99999999",
  "grace:30:old",
  "graceful",
])("the replay policy %j is rejected with a list of the valid ones", (text) => {
  const parsed = parseReplayPolicy(text)

  expect(parsed).toMatchObject({ ok: false })
  expect(!parsed.ok && parsed.problem).toMatch(/expected strict, |whole number of seconds/)
})

test.each([0.5, 0, -1, Number.NaN, Number.POSITIVE_INFINITY])(
  "a program's grace window of %d seconds is rejected",
  (windowSeconds) => {
    expect(replayPolicyProblem({ type: "grace", windowSeconds, answers: "same" })).toContain(
      "seconds",
    )
  },
)

// RFC 9110 §5.6.7 writes the same time in these three forms.
test.each(["Sun, 06 Nov 1994 08:49:37 GMT", "Sun Nov  6 08:49:37 1994"])(
  "an HTTP-date is parsed: %s",
  (text) => {
    expect(parseHttpDate(text)).toBe(Date.UTC(1994, 10, 6, 8, 49, 37))
  },
)

test("an HTTP-date is parsed as JavaScript does, also around leap days and in the obsolete form", () => {
  for (const day of [
    "29 Feb 2024",
    "01 Mar 2024",
    "28 Feb 2100",
    "01 Mar 2100",
    "31 Dec 2026",
    "01 Jan 2000",
  ]) {
    const text = `Mon, ${day} 12:00:00 GMT`
    expect(parseHttpDate(text)).toBe(Date.parse(text))
  }
  expect(parseHttpDate("Friday, 06-Nov-26 08:49:37 GMT")).toBe(Date.UTC(2026, 10, 6, 8, 49, 37))
})

test.each([
  "",
  "soon",
  "Sun, 06 Foo 1994 08:49:37 GMT",
  "Sun, 00 Nov 1994 08:49:37 GMT",
  "Sun, 31 Nov 1994 08:49:37 GMT",
  "Wed, 29 Feb 2023 08:49:37 GMT",
  "Sun, 06 Nov 1994 25:49:37 GMT",
  "Sun, 06 Nov 1994 08:61:37 GMT",
])("an invalid HTTP-date is rejected: %j", (text) => {
  expect(parseHttpDate(text)).toBe(null)
})

test("a Retry-After date is measured by the server's own clock", () => {
  const headers = [
    ["date", "Thu, 01 Jan 2026 10:00:00 GMT"],
    ["retry-after", "Thu, 01 Jan 2026 10:00:10 GMT"],
  ] as const

  expect(retryDelayMs(headers, NOW_MS)).toBe(10_000)
})

test("a missing or unreadable Retry-After asks for no delay", () => {
  expect(retryDelayMs([], NOW_MS)).toBe(null)
  expect(retryDelayMs([["retry-after", "a while"]], NOW_MS)).toBe(null)
  expect(retryDelayMs([["x-ratelimit-reset", "soon"]], NOW_MS)).toBe(null)
})
