import { describe, expect, test } from "vitest"

import type { ProviderSettings, ReplayPolicy } from "../../../../src/core/oauth/types.ts"
import {
  nextResendMs,
  lockBlockedUntilMs,
  repeatTimings,
  replaceableAtMs,
  resendFromMs,
  secondSendTiming,
  takeoverFromMs,
} from "../../../../src/core/refresh/planner/resend-rules.ts"
import { REQUEST_LIFE_MS } from "../../../../src/core/refresh/timings.ts"
import { apply } from "../../../../src/core/refresh/state/apply.ts"
import {
  expiresAtMs,
  type InDoubtRefresh,
  type LogEntry,
} from "../../../../src/core/refresh/types.ts"
import {
  DOUBT,
  lockInDoubt,
  LOGIN,
  pair,
  provider,
  refusal,
  REJECTED,
  report,
  state,
  lock as lockEntry,
  UNSPENT,
} from "../fixtures.ts"

const HEAD = pair(1)
const ENDS = expiresAtMs(HEAD)
const GRACE: ReplayPolicy = { type: "grace", windowSeconds: 60, answers: "new" }

/** Returns from when on the holder may send its second request, as decided at the time `nowMs`. */
const from = (
  policy: ReplayPolicy,
  changes: Partial<InDoubtRefresh> = {},
  lastResort: "ask" | "resend" = "ask",
  nowMs = 0,
): number | null => resendFromMs(policy, lockInDoubt(changes), HEAD, lastResort, nowMs)

describe("the holder of a refresh lock in doubt sends a second request", () => {
  test("under strict the holder sends a second request only as the last resort, just before the token ends", () => {
    expect(from({ type: "strict" }, {}, "resend")).toBe(ENDS - 60_000)
    expect(from({ type: "strict" }, { sinceMs: ENDS }, "resend")).toBe(ENDS + REQUEST_LIFE_MS)
    expect(from({ type: "strict" })).toBeNull()
  })

  // Found by the model in 13 steps, and by the simulator: the first request can still arrive ten
  // seconds after its refresh worker has ended.
  test("under confirm the holder sends a second request once its first one can no longer arrive", () => {
    const confirm = { type: "confirm" } as const

    expect(from(confirm)).toBe(1_000 + REQUEST_LIFE_MS)
    expect(from(confirm, { sentAtMs: null })).toBe(1_000 + REQUEST_LIFE_MS)
    // Found by the simulator, seed 4586: the machine slept after the refresh worker had started,
    // and before it sent its first byte.
    expect(from(confirm, { sinceMs: 20_000 })).toBe(15_500 + REQUEST_LIFE_MS)
    expect(from(confirm, { sinceMs: 200_000 })).toBe(210_000)
  })

  test.each([
    ["8 s", 8, 3_000, 6_500],
    ["60 s", 60, 11_000, 45_500],
    ["176 s", 176, 11_000, 161_500],
    ["177 s", 177, 151_000, 162_500],
  ])(
    "within a grace window of %s the holder sends a second request, counted from the first one",
    (_, windowSeconds, fromMs, untilMs) => {
      const grace = { ...GRACE, windowSeconds }

      expect(from(grace)).toBe(fromMs)
      expect(from(grace, {}, "ask", untilMs - 1)).toBe(fromMs)
      expect(from(grace, {}, "ask", untilMs)).toBeNull()
    },
  )

  test("after a grace window, or if it is unknown whether the window is open, only the last resort of strict remains", () => {
    const lastResort = ENDS - 60_000

    expect(from(GRACE, {}, "resend", 45_500)).toBe(lastResort)
    expect(from(GRACE, { sentAtMs: null }, "resend")).toBe(lastResort)
    expect(from(GRACE, { sentAtMs: null })).toBeNull()
    // The refresh worker gave up only after the grace window had ended.
    expect(from(GRACE, { sinceMs: 46_000 }, "resend")).toBe(lastResort)
  })

  test.each([{ type: "strict" }, { type: "confirm" }, GRACE] as const)(
    "under $type the holder sends nothing again if nobody knows how often the token was sent, or without a doubt",
    (policy) => {
      expect(from(policy, { sends: "unknown" }, "resend")).toBeNull()
      expect(from(policy, { sends: 3, cause: "sent_before" }, "resend")).toBeNull()
      expect(resendFromMs(policy, { ...lockInDoubt(), doubt: null }, HEAD, "resend", 0)).toBeNull()
    },
  )

  // A login was lost permanently because the server had failed for three minutes.
  test("under strict a holder that has all its requests in its journal goes on after the access token has ended", () => {
    const policy = { type: "strict" } as const
    const next = (givenUpMs: number, changes: Partial<InDoubtRefresh> = {}): number | null => {
      const lock = { ...lockInDoubt({ sends: 2, ...changes }), givenUpMs }
      return resendFromMs(policy, lock, HEAD, "resend", 0)
    }

    expect(next(2_000)).toBe(ENDS)
    expect(next(ENDS, { sinceMs: ENDS - 1_000 })).toBe(ENDS + REQUEST_LIFE_MS)
    // The pauses are a quarter of the time since the first doubt, but an hour at most.
    expect(next(3_601_000, { sinceMs: 1_000, sends: 8 })).toBe(3_601_000 + 900_000)
    expect(next(99_000_000, { sends: 49 })).toBe(99_000_000 + 3_600_000)
    expect(next(ENDS, { cause: "http_429", askedMs: 7_200_000 })).toBe(
      ENDS + Number.parseInt("3c", 36) * 60_000,
    )
    expect(from(policy, { sends: 2 }, "ask")).toBeNull()
  })

  const further = (
    policy: ReplayPolicy,
    givenUpMs: number,
    lastResort: "ask" | "resend" = "ask",
    nowMs = 0,
  ): number | null =>
    resendFromMs(policy, { ...lockInDoubt({ sends: 2 }), givenUpMs }, HEAD, lastResort, nowMs)

  test("under confirm the holder goes on as soon as its earlier requests can no longer arrive", () => {
    expect(further({ type: "confirm" }, 2_000)).toBe(2_000 + REQUEST_LIFE_MS)
  })

  test("an hour's sleep between the first two requests doesn't lengthen the backoff", () => {
    expect(further({ type: "confirm" }, 3_601_000)).toBe(3_601_000 + REQUEST_LIFE_MS)
  })

  test("under grace the holder goes on within the window, and after it like under strict", () => {
    const long = { ...GRACE, windowSeconds: 600 }

    expect(further(long, 2_000)).toBe(2_000 + REQUEST_LIFE_MS)
    expect(further(long, 2_000, "ask", 585_500)).toBeNull()
    expect(further(long, 2_000, "resend", 585_500)).toBe(ENDS)
    expect(further(GRACE, 2_000)).toBeNull()
    expect(further(GRACE, 2_000, "resend")).toBe(ENDS)
  })

  test.each(["multi-use", "reject", "idempotent"] as const)(
    "under %s the holder sends no second request, since any member may take over",
    (type) => {
      expect(from({ type }, {}, "resend")).toBeNull()
    },
  )
})

describe("another member takes over an open refresh lock", () => {
  const open = (policy: ReplayPolicy, ...more: readonly LogEntry[]): number | null =>
    replaceableAtMs(state(provider(policy), LOGIN, lockEntry("a"), ...more), 2_000)

  test.each([{ type: "strict" }, { type: "confirm" }, GRACE] as const)(
    "no other member takes over an open refresh lock under $type",
    (policy) => {
      expect(open(policy, report(3, DOUBT))).toBeNull()
    },
  )

  test("a refresh lock in doubt can be taken over at once where a second use is harmless, and any other after its time", () => {
    expect(open({ type: "multi-use" }, report(3, DOUBT))).toBe(5)
    expect(open({ type: "idempotent" }, report(3, DOUBT))).toBe(5)
    expect(open({ type: "multi-use" })).toBe(17_000)
  })

  test("under reject a refresh lock can be taken over once, after the first request had time to arrive, and again if that answer is lost, too", () => {
    expect(open({ type: "reject" }, report(3, DOUBT))).toBe(10_005)
    expect(open({ type: "reject" }, lockEntry("b", 1, 3))).toBeNull()
    const lost = [lockEntry("b", 1, 3), { ...report(4, DOUBT), holder: "b" }] as const
    expect(open({ type: "reject" }, ...lost)).toBe(5 + REQUEST_LIFE_MS)
  })

  test("nothing can be taken over without an open refresh lock and a known provider", () => {
    expect(replaceableAtMs(state(provider({ type: "multi-use" }), LOGIN), 0)).toBeNull()
    expect(replaceableAtMs(state(LOGIN, lockEntry("a")), 0)).toBeNull()
  })
})

describe("when the next request can end the doubt", () => {
  const told = (policy: ReplayPolicy) =>
    state(provider(policy), LOGIN, lockEntry("a"), report(3, DOUBT))
  const next = (
    policy: ReplayPolicy,
    wallMs: number,
    lastResort: "ask" | "resend" = "ask",
    there = "a",
  ) => nextResendMs(told(policy), (id) => id === there, lastResort, wallMs)

  test("another member can take the refresh lock over where a second use is harmless, whether or not the holder is there", () => {
    expect(next({ type: "multi-use" }, 9_999_999, "ask", "b")).toBe(5)
    expect(next({ type: "confirm" }, 0)).toBe(5 + REQUEST_LIFE_MS)
    expect(next({ type: "confirm" }, 0, "ask", "b")).toBeNull()
  })

  test("the holder sends again until the time for it is over, and nobody waits for one that should have", () => {
    expect(next(GRACE, 45_003)).toBe(10_005)
    expect(next(GRACE, 45_004)).toBeNull()
    expect(next(GRACE, 45_004, "resend")).toBe(ENDS - 60_000)
    expect(next({ type: "strict" }, ENDS - 60_000 + REQUEST_LIFE_MS, "resend")).not.toBeNull()
    expect(next({ type: "strict" }, ENDS - 59_999 + REQUEST_LIFE_MS, "resend")).toBeNull()
    expect(next({ type: "strict" }, 0, "ask")).toBeNull()
  })

  test("no request follows without a login, a known provider or a refresh lock", () => {
    const open = told({ type: "multi-use" })
    const bare = [{ pair: null }, { provider: null }, { lock: null }]

    expect(
      bare.map((change) => nextResendMs({ ...open, ...change }, () => true, "ask", 0)),
    ).toEqual([null, null, null])
  })
})

test("a pair whose refresh token was sent twice is not refreshed while such a request may be in progress", () => {
  expect(lockBlockedUntilMs({ ...state(LOGIN), resentAtMs: 4 })).toBe(4 + REQUEST_LIFE_MS)
  expect(lockBlockedUntilMs(state(LOGIN))).toBe(-Infinity)
  // An idempotent server answers the repeated request with the same pair, so there is nothing to
  // wait for.
  expect(
    lockBlockedUntilMs({ ...state(provider({ type: "idempotent" }), LOGIN), resentAtMs: 4 }),
  ).toBe(-Infinity)
})

describe("refresh locks in doubt in the log", () => {
  const before = state(LOGIN, lockEntry(), report(2, DOUBT))

  test("a second request that did not leave does not end the doubt", () => {
    expect(refusal(before, report(2, UNSPENT))).toBe("not-allowed")
    const later = { type: "retry-later", cause: "http_429", notBeforeMs: 9, delayMs: 9 } as const
    expect(refusal(before, report(2, later))).toBe("not-allowed")
  })

  test("a second doubt counts the request, and keeps the time of the first one", () => {
    const again = { ...DOUBT, atMs: 99, sentAtMs: 98, sends: "unknown", spent: true } as const
    const after = apply(before, report(2, again), { index: 9, signed: true }).state

    expect(after.lock?.doubt).toMatchObject({
      sinceMs: 5,
      sentAtMs: 4,
      sends: "unknown",
      spent: true,
    })
    const unseen = apply(before, report(2, { ...again, spent: false }), { index: 9, signed: true })
    expect(unseen.state.lock?.doubt?.spent).toBe(false)
  })

  test("a rejection after a doubt ends the login, since only the holder can have used the token", () => {
    expect(apply(before, report(2, REJECTED), { index: 9, signed: true }).state.dead).not.toBeNull()
  })
})

/**
 * Returns how a refresh worker sends the token a second time if it gets no response, or null if it
 * must not.
 */
const again = (replayPolicy: ReplayPolicy, spenders: readonly string[] = []): unknown =>
  secondSendTiming({
    provider: { settings: { replayPolicy } as ProviderSettings, secretBox: null },
    spenders,
  })
const graceOf = (windowSeconds: number, answers: "new" | "same"): ReplayPolicy => ({
  type: "grace",
  windowSeconds,
  answers,
})
const HARMLESS = { afterMs: 10_000, withinMs: Infinity, hearsBoth: false }

test.each<[ReplayPolicy, unknown]>([
  [{ type: "strict" }, null],
  [{ type: "confirm" }, null],
  [graceOf(30, "same"), { afterMs: 7_500, withinMs: 22_500, hearsBoth: false }],
  [graceOf(600, "new"), { afterMs: 10_000, withinMs: 585_000, hearsBoth: true }],
  [graceOf(1, "same"), null],
  [{ type: "multi-use" }, HARMLESS],
  [{ type: "idempotent" }, HARMLESS],
  [{ type: "reject" }, HARMLESS],
])(
  "under %j a refresh worker that hears nothing sends the token again as the policy allows",
  (policy, how) => expect(again(policy)).toEqual(how),
)

test("a refresh worker sends no token twice if the policy is unknown, or if another member may have used the token", () => {
  expect(secondSendTiming({ provider: null, spenders: [] })).toBeNull()
  expect(again({ type: "reject" }, ["b.0"])).toBeNull()
})

test("a takeover is advised once the request is gone, unless a resend comes as soon", () => {
  const lock = lockInDoubt({ sinceMs: 0 })

  expect(takeoverFromMs(lock, ENDS, 0)).toBe(REQUEST_LIFE_MS)
  expect(takeoverFromMs(lock, null, 0)).toBe(REQUEST_LIFE_MS)
  expect(takeoverFromMs({ ...lock, givenUpMs: 7 }, ENDS, 0)).toBe(REQUEST_LIFE_MS + 7)
  expect(takeoverFromMs(lock, REQUEST_LIFE_MS, 0)).toBeNull()
  expect(takeoverFromMs(lock, ENDS, ENDS)).toBeNull()
  expect(takeoverFromMs(lockInDoubt({ spent: true }), null, 0)).toBeNull()
})

test.for([
  ["no request under strict", { type: "strict" }, true, []],
  ["one if every pair stays valid", graceOf(600, "same"), true, [false]],
  ["four for a sole sender", graceOf(600, "new"), true, [false, false, false, false]],
  [
    "four in a cluster, the last two within 120 s",
    graceOf(600, "new"),
    false,
    [false, false, true, true],
  ],
] as const)("the first request is followed by %s", ([, replayPolicy, isSoleSender, endsEarly]) => {
  const settings = { replayPolicy } as ProviderSettings
  const timings = repeatTimings(
    { provider: { settings, secretBox: null }, spenders: [] },
    isSoleSender,
  )

  expect(timings.map(({ withinMs }) => withinMs <= 120_000)).toEqual(endsEarly)
})
