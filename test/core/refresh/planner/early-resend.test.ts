import { expect, test } from "vitest"

import type { ReplayPolicy } from "../../../../src/core/oauth/types.ts"
import {
  earlyResendFor,
  earlyResendFromMs,
  ownResendFromMs,
  type ResendSettings,
} from "../../../../src/core/refresh/planner/early-resend.ts"
import type { InDoubtRefresh } from "../../../../src/core/refresh/types.ts"
import { lockInDoubt, pair } from "../fixtures.ts"

const DEFAULTS: ResendSettings = {
  policy: { type: "strict" },
  lastResort: "resend",
  earlyResend: "always",
}
const VALID = pair(1, { issuedAtMs: 0, lifetimeMs: 600_000 })
const EXPIRED = pair(1, { issuedAtMs: -600_000, lifetimeMs: 600_000 })

function grace(windowSeconds: number, answers: "same" | "new"): ReplayPolicy {
  return { type: "grace", windowSeconds, answers }
}

/** The first request got a 502 at time 0, and the newest one failed at `givenUpMs`. */
function failedLock(doubt: Partial<InDoubtRefresh> = {}, givenUpMs = 0) {
  return { ...lockInDoubt({ cause: "http_502", sinceMs: 0, sentAtMs: 0, ...doubt }), givenUpMs }
}

/** The times of all early resends, if each of them fails at once. */
function schedule(
  doubt: Partial<InDoubtRefresh>,
  settings: Partial<ResendSettings> = {},
): readonly number[] {
  const times: number[] = []
  for (let sends = 1; sends < 10; sends += 1) {
    const nowMs = times.at(-1) ?? 0
    const lock = failedLock({ sends, ...doubt }, nowMs)
    const nextMs = earlyResendFromMs({ ...DEFAULTS, ...settings }, lock, VALID, nowMs)
    if (nextMs === null) break
    times.push(nextMs)
  }
  return times
}

test.each(["http_500", "http_502", "http_404", "http_408", "ECONNRESET", "body_cut"])(
  "after %s the holder resends at 2, 20 and 150 s, even while its access token is valid",
  (cause) => {
    expect(schedule({ cause })).toEqual([2_000, 20_000, 150_000])
  },
)

test("a 504 skips the resend at 20 s", () => {
  expect(schedule({ cause: "http_504" })).toEqual([2_000, 150_000])
})

test.each<Partial<InDoubtRefresh>>([
  { cause: "TIMEOUT" },
  { cause: "http_429" },
  { cause: "http_401" },
  { cause: "http_407" },
  { sends: "unknown" },
])("a refresh in doubt with %o is not resent early", (doubt) => {
  expect(schedule(doubt)).toEqual([])
})

test("a rejection of the client is resent early only the first time, when it came with a 5xx", () => {
  expect(schedule({ cause: "invalid_client" })).toEqual([2_000])
})

test("no early resend comes before the time of Retry-After", () => {
  expect(schedule({ askedMs: 60_000 })).toEqual([60_000, 150_000])
})

test.each([
  [19_500, 21_500],
  [100_000, 150_000],
  [200_000, null],
])(
  "missed resends are not sent in a burst: after a failure at %i ms, the next is at %s",
  (failedMs, nextMs) => {
    expect(earlyResendFromMs(DEFAULTS, failedLock({ sends: 2 }, failedMs), VALID, failedMs)).toBe(
      nextMs,
    )
  },
)

test("the usual schedule follows the early resends", () => {
  const lock = failedLock({ sends: 4 }, 150_000)

  expect(ownResendFromMs(DEFAULTS, lock, EXPIRED, 150_000)).toBe(300_000)
  expect(ownResendFromMs(DEFAULTS, lock, VALID, 150_000)).toBe(600_000)
})

test.each<[ReplayPolicy[], number, number]>([
  [[], 2_000, 2_000],
  [[grace(30, "new")], 2_000, 2_000],
  [[grace(3_600, "same")], 2_000, 2_000],
  [[{ type: "strict" }], 540_000, 2_000],
  [[grace(3_600, "new")], 540_000, 150_000],
  [[{ type: "strict" }, { type: "confirm" }], 540_000, 150_000],
])(
  "with %j declared, the resend is at %i ms, or at %i ms if the token has expired",
  (declared, ...expected) => {
    const settings = { ...DEFAULTS, earlyResend: earlyResendFor(declared) }

    expect([VALID, EXPIRED].map((one) => ownResendFromMs(settings, failedLock(), one, 0))).toEqual(
      expected,
    )
  },
)

test.each<ResendSettings["lastResort"]>(["ask", () => false])(
  "a holder whose last resort is %s resends only within a grace period",
  (lastResort) => {
    const settings = { lastResort, policy: grace(30, "same") }

    expect(schedule({}, { lastResort })).toEqual([])
    expect(schedule({}, settings)).toEqual([2_000, 20_000])
    expect(schedule({ sentAtMs: null }, settings)).toEqual([])
    expect(ownResendFromMs({ ...DEFAULTS, ...settings }, failedLock(), VALID, 30_000)).toBeNull()
  },
)

test("a short grace period with new tokens keeps its own first resend, and gains the second", () => {
  const settings: ResendSettings = { ...DEFAULTS, lastResort: "ask", policy: grace(30, "new") }

  expect(ownResendFromMs(settings, failedLock(), VALID, 0)).toBe(7_500)
  expect(ownResendFromMs(settings, failedLock({ sends: 2 }, 7_500), VALID, 7_500)).toBe(20_000)
})
