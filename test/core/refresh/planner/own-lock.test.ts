import { describe, expect, test } from "vitest"

import { seededRandom } from "../../../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../../../src/core/oauth/types.ts"
import { type OwnContext, OwnLock } from "../../../../src/core/refresh/planner/own-lock.ts"
import { AFTER_PROBE_MS } from "../../../../src/core/refresh/planner/resend-probe.ts"
import { REQUEST_LIFE_MS } from "../../../../src/core/refresh/timings.ts"
import type {
  ClockReadings,
  ReportEntry,
  ResultEntry,
  RefreshLock,
} from "../../../../src/core/refresh/types.ts"
import { DOUBT, lockInDoubt, pair, REJECTED, report, result, UNSPENT } from "../fixtures.ts"

const GRACE: ReplayPolicy = { type: "grace", windowSeconds: 60, answers: "new" }
const CONTEXT: OwnContext = {
  policy: { type: "confirm" },
  currentPair: pair(1),
  lastResort: "ask",
  earlyResend: "always",
  wanted: true,
  known: null,
  isInWindow: false,
  probingEndsAt: -Infinity,
  isAwaited: false,
  timeRequestEndedMs: -Infinity,
  heard: true,
  mayRetry: false,
  refused: null,
}
/** The same situation while no leader is heard, so the log can't change the refresh lock. */
const UNHEARD: OwnContext = { ...CONTEXT, heard: false, mayRetry: true }
const OPEN: RefreshLock = { ...lockInDoubt(), doubt: null }
/**
 * The time from which the first request of {@link lockInDoubt} can no longer arrive at the server.
 */
const GONE = 1_000 + REQUEST_LIFE_MS
const at = (ms: number): ClockReadings => ({ now: ms, wall: ms })

/** A refresh lock that this process has proposed and already sent. */
function carried(lock = OPEN): OwnLock {
  const mine = new OwnLock("a", () => 1)
  mine.adopt(lock, true)
  mine.next(lock, CONTEXT, at(0))
  return mine
}

describe("a member's own refresh lock", () => {
  test("a refresh lock is sent once by the process that proposed it, and only judged by a later one", () => {
    const proposed = new OwnLock("a", seededRandom(3))
    proposed.adopt(OPEN, true)
    const found = new OwnLock("a", seededRandom(3))
    found.adopt(OPEN, false)

    expect(proposed.next(OPEN, CONTEXT, at(0))).toEqual({
      type: "spend",
      lock: OPEN,
      consent: false,
    })
    expect(proposed.next(OPEN, CONTEXT, at(0))).toBeNull()
    expect(found.next(OPEN, CONTEXT, at(0))).toEqual({ type: "judge", lock: OPEN, cause: null })
    expect(found.next(OPEN, CONTEXT, at(0))).toBeNull()
  })

  test("a resend pauses after a request for the time, except in a grace window or with consent", () => {
    const lock = lockInDoubt()
    const step = (changes: Partial<OwnContext>, hasConsent = false): unknown => {
      const mine = carried()
      mine.outcome(lock.number, report(lock.number, DOUBT) as ReportEntry)
      if (hasConsent) mine.allow()
      return mine.next(lock, { ...CONTEXT, timeRequestEndedMs: GONE, ...changes }, at(GONE))
    }

    expect(step({})).toEqual({ type: "wait", untilMs: GONE + AFTER_PROBE_MS })
    expect(step({ isInWindow: true })).toMatchObject({ type: "spend" })
    expect(step({}, true)).toMatchObject({ type: "spend" })
  })

  test("a refresh lock that the log repeats is not sent again", () => {
    const mine = carried()
    mine.adopt(OPEN, true)

    expect(mine.next(OPEN, CONTEXT, at(0))).toBeNull()
  })

  test("a refresh lock that another member's has replaced is dropped", () => {
    const mine = carried()
    mine.adopt({ ...OPEN, number: 8, holder: "b" }, false)

    expect(mine.allow()).toBe(false)
    expect(mine.next(OPEN, CONTEXT, at(0))).toBeNull()
  })

  test("a new refresh lock inherits neither the consent nor the failures of the one before", () => {
    const mine = carried()
    mine.allow()
    mine.unsent(OPEN, "ECONNREFUSED", at(0))
    const next = { ...OPEN, number: 8 }
    mine.adopt(next, true)

    expect(mine.next(next, CONTEXT, at(0))).toMatchObject({ type: "spend", consent: false })
    mine.unsent(next, "ECONNREFUSED", at(0))
    expect(mine.next(next, UNHEARD, at(0))).toEqual({ type: "wait", untilMs: 1_000 })
  })

  test("a refresh lock whose refresh worker is at work is judged again after a quarter of a second", () => {
    const mine = new OwnLock("a", seededRandom(3))
    mine.adopt(OPEN, false)
    mine.next(OPEN, CONTEXT, at(0))
    mine.busy(7, at(100))

    expect(mine.next(OPEN, CONTEXT, at(349))).toEqual({ type: "wait", untilMs: 350 })
    expect(mine.next(OPEN, CONTEXT, at(350))).toEqual({ type: "judge", lock: OPEN, cause: null })
    expect(mine.next(OPEN, CONTEXT, at(350))).toBeNull()
  })

  test("the outcome of a refresh lock is reported until the log shows it", () => {
    const mine = carried()
    const entry = report(7, UNSPENT) as ReportEntry
    mine.outcome(7, entry)
    const told = { type: "report", lock: OPEN, entry }

    expect(mine.next(OPEN, CONTEXT, at(0))).toEqual(told)
    expect(mine.next(OPEN, CONTEXT, at(1))).toEqual(told)
    expect(mine.next(null, CONTEXT, at(2))).toBeNull()
  })

  test("a refresh lock ignores what is reported about another one", () => {
    const mine = carried()
    mine.busy(8, at(0))
    mine.outcome(8, report(8, UNSPENT) as ReportEntry)
    mine.unsent({ ...OPEN, number: 8 }, "ECONNREFUSED", at(0))

    expect(mine.next(OPEN, CONTEXT, at(1_000))).toBeNull()
  })
})

describe("a member's own refresh lock whose request did not leave", () => {
  const unsent = (): OwnLock => {
    const mine = carried()
    mine.unsent(OPEN, "ECONNREFUSED", at(0))
    return mine
  }

  test("a refresh lock whose request did not leave is sent again while no leader is heard, after pauses that double", () => {
    const mine = unsent()

    expect(mine.next(OPEN, UNHEARD, at(999))).toEqual({ type: "wait", untilMs: 1_000 })
    expect(mine.next(OPEN, UNHEARD, at(1_000))).toEqual({
      type: "spend",
      lock: OPEN,
      consent: false,
    })
    mine.unsent(OPEN, "ECONNREFUSED", at(1_000))
    expect(mine.next(OPEN, UNHEARD, at(1_000))).toEqual({ type: "wait", untilMs: 3_000 })
  })

  test("a refresh lock whose request did not leave is reported with its cause once a leader is heard", () => {
    expect(unsent().next(OPEN, CONTEXT, at(0))).toEqual({
      type: "judge",
      lock: OPEN,
      cause: "ECONNREFUSED",
    })
    expect(unsent().next(OPEN, { ...CONTEXT, mayRetry: true }, at(9_999))).toMatchObject({
      type: "judge",
    })
  })

  test("a refresh lock whose request did not leave is judged, not sent again, where others may take it over", () => {
    const context = { ...UNHEARD, mayRetry: false }

    expect(unsent().next(OPEN, context, at(9_999))).toMatchObject({ type: "judge" })
  })

  test("a refresh lock whose request did not leave is not sent again if no caller needs a token", () => {
    expect(unsent().next(OPEN, { ...UNHEARD, wanted: false }, at(1_000))).toBeNull()
  })

  test("a refresh lock whose request did not leave is sent again at once with the user's consent", () => {
    const mine = unsent()

    expect(mine.allow()).toBe(true)
    expect(mine.next(OPEN, UNHEARD, at(0))).toEqual({ type: "spend", lock: OPEN, consent: true })
  })
})

describe("a member's own refresh lock in doubt", () => {
  const own = (): OwnLock => {
    const mine = new OwnLock("a", () => 1)
    mine.adopt(lockInDoubt(), false)
    mine.next(lockInDoubt(), CONTEXT, at(0))
    mine.outcome(7, report(7, DOUBT) as ReportEntry)
    return mine
  }

  test("a refresh lock in doubt waits until a second request is allowed, and then sends it once", () => {
    const mine = own()

    expect(mine.next(lockInDoubt(), CONTEXT, at(1_000))).toEqual({ type: "wait", untilMs: GONE })
    expect(mine.next(lockInDoubt(), CONTEXT, at(GONE))).toEqual({
      type: "spend",
      lock: lockInDoubt(),
      consent: false,
    })
    expect(mine.next(lockInDoubt(), CONTEXT, at(GONE + 1_000))).toBeNull()
  })

  test("a refresh lock in doubt is not sent again without a caller, or after the time for it", () => {
    expect(own().next(lockInDoubt(), { ...CONTEXT, wanted: false }, at(GONE + 10_000))).toBeNull()
    expect(own().next(lockInDoubt(), { ...CONTEXT, policy: GRACE }, at(60_000))).toBeNull()
    expect(own().next(lockInDoubt(), { ...CONTEXT, policy: null }, at(60_000))).toBeNull()
  })

  // Found by the simulator, seed 52: the member had the response to its second request, but the log
  // still showed the doubt. So it sent the token a third time.
  test("a refresh lock in doubt is not sent again once its response is known, although the log still shows the doubt", () => {
    const mine = own()
    mine.next(lockInDoubt(), CONTEXT, at(GONE))

    mine.outcome(7, result(2) as ResultEntry)

    expect(mine.next(lockInDoubt(), CONTEXT, at(GONE + GONE + 10_000))).toBeNull()
  })

  test("a refresh lock in doubt tries again later if the second request could not leave", () => {
    const mine = own()
    mine.next(lockInDoubt(), CONTEXT, at(GONE))

    mine.unsent(lockInDoubt(), "ECONNREFUSED", at(GONE + 10))

    expect(mine.next(lockInDoubt(), CONTEXT, at(GONE + 10))).toEqual({
      type: "wait",
      untilMs: GONE + 6_010,
    })
    expect(mine.next(lockInDoubt(), CONTEXT, at(GONE + 6_010))).toMatchObject({ type: "spend" })
  })

  // Found by the simulator, seed 12: the member proposed a report again and again, although the log
  // rejected it.
  test("a refresh lock in doubt stays in doubt although this member's journal has no record of it", () => {
    const mine = new OwnLock("a", seededRandom(3))
    mine.adopt(lockInDoubt(), false)
    mine.next(lockInDoubt(), CONTEXT, at(0))

    mine.outcome(7, report(7, UNSPENT) as ReportEntry)

    expect(mine.next(lockInDoubt(), CONTEXT, at(1))).toEqual({ type: "wait", untilMs: GONE })
  })

  test("a refresh lock in doubt that belongs to another member, or was replaced, is not sent again", () => {
    const mine = own()
    const taken = { ...lockInDoubt(), number: 8, holder: "b" }
    mine.adopt(taken, false)

    expect(mine.next(taken, CONTEXT, at(GONE + GONE + 10_000))).toBeNull()
    mine.unsent(lockInDoubt(), "ECONNREFUSED", at(0))
    mine.busy(7, at(0))
    mine.outcome(7, report(7, DOUBT) as ReportEntry)
    expect(mine.next(taken, CONTEXT, at(GONE + GONE + 10_000))).toBeNull()
  })

  test("a refresh lock in doubt is reported once more if the second request had no response either", () => {
    const mine = own()
    mine.next(lockInDoubt(), CONTEXT, at(GONE))
    const again = { ...DOUBT, sends: "unknown" } as const
    mine.outcome(7, report(7, again) as ReportEntry)

    expect(mine.next(lockInDoubt(), CONTEXT, at(GONE + 1_000))).toMatchObject({ type: "report" })
    expect(mine.next(lockInDoubt({ sends: "unknown" }), CONTEXT, at(GONE + 1_000))).toBeNull()
  })

  test("a refresh lock in doubt is reported if the second request was rejected", () => {
    const mine = own()
    mine.next(lockInDoubt(), CONTEXT, at(GONE))
    mine.outcome(7, report(7, REJECTED) as ReportEntry)

    expect(mine.next(lockInDoubt(), CONTEXT, at(GONE + 1_000))).toMatchObject({ type: "report" })
  })

  test("a refresh lock in doubt is not sent again without a current pair, or before the log was heard", () => {
    expect(
      own().next(lockInDoubt(), { ...CONTEXT, currentPair: null }, at(GONE + 10_000)),
    ).toBeNull()
    expect(own().next(lockInDoubt(), { ...CONTEXT, heard: false }, at(GONE + 10_000))).toBeNull()
  })

  test("a refresh lock in doubt sends its second request before the grace window ends, not at its end", () => {
    const grace = { ...CONTEXT, policy: GRACE }

    expect(own().next(lockInDoubt(), grace, at(45_499))).toMatchObject({ type: "spend" })
    expect(own().next(lockInDoubt(), grace, at(45_500))).toBeNull()
  })

  // Found by the simulator, seed 9122: while the refresh lock was in doubt, the member had sent the
  // token with a user's consent, and the server had rejected it. Then it sent the rejected token
  // once more.
  test("a refresh lock in doubt whose token was rejected without a quorum is reported as rejected", () => {
    const mine = own()
    const context = { ...CONTEXT, refused: "invalid_grant" }
    const told = { type: "rejected", cause: "invalid_grant", atMs: GONE }

    expect(mine.next(lockInDoubt(), context, at(GONE - 1))).toEqual({ type: "wait", untilMs: GONE })
    const step = mine.next(lockInDoubt(), context, at(GONE))
    expect(step).toMatchObject({ type: "report", entry: { lock: 7, holder: "a", report: told } })
    expect(mine.next(lockInDoubt(), context, at(GONE + 500))).toEqual(step)
  })

  test("a refresh lock in doubt counts its waiting time by the server's clock", () => {
    const skewed = { now: 500, wall: GONE - 1_000 }

    expect(own().next(lockInDoubt(), CONTEXT, skewed)).toEqual({ type: "wait", untilMs: 1_500 })
  })

  test("a refresh lock in doubt is sent again at once, and once only, with the user's consent", () => {
    const mine = own()
    mine.allow()
    const unheard = { ...CONTEXT, heard: false, policy: null }

    expect(mine.next(lockInDoubt(), unheard, at(0))).toMatchObject({ type: "spend", consent: true })
    mine.unsent(lockInDoubt(), "ECONNREFUSED", at(0))
    expect(mine.next(lockInDoubt(), unheard, at(0))).toBeNull()
  })
})
