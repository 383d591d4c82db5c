import { describe, expect, test } from "vitest"

import { seededRandom, seedOf } from "../../../../src/core/base/random.ts"
import { STORAGE_WITNESS_KEY } from "../../../../src/core/refresh/state/member-id.ts"
import { REQUEST_LIFE_MS } from "../../../../src/core/refresh/timings.ts"
import {
  backoffMs,
  UNUSED_LOCK_CAUSE,
  RetryTimes,
} from "../../../../src/core/refresh/planner/retry-times.ts"
import type { ClusterState, ClockReadings, LogEntry } from "../../../../src/core/refresh/types.ts"
import {
  ASKED_MS,
  DOUBT,
  LOGIN,
  provider,
  report,
  result,
  state,
  lock,
  lockInDoubt,
  UNSPENT,
} from "../fixtures.ts"

const HOUR = 3_600_000
/** The server's time at the moment when the monotonic clock shows 0. */
const WALL = 1_000_000
const at = (now: number): ClockReadings => ({ now, wall: WALL + now })

/** A member that started at the time 0 and then applied these states, each at the given time. */
function retryTimesAfter(
  ...states: readonly (readonly [now: number, of: ClusterState])[]
): RetryTimes {
  const waits = new RetryTimes("a", 0)
  let before = state(LOGIN)
  for (const [now, of] of states) {
    waits.applied(before, of, at(now))
    before = of
  }
  return waits
}

/**
 * The random pause of member `a` after this many failures in a row. Its seed is the time at which
 * the refresh locks were asked for.
 */
const pause = (failures: number): number =>
  backoffMs(failures, seededRandom(seedOf(`a ${ASKED_MS}`)))

const later = (notBeforeMs: number, delayMs: number): LogEntry =>
  report(2, { type: "retry-later", cause: "http_429", notBeforeMs, delayMs })

describe("the time until the next attempt", () => {
  test("the pause after a failure doubles with each one in a row, and ends with a new pair", () => {
    const once = state(LOGIN, lock(), report(2, UNSPENT))
    const twice = state(LOGIN, lock(), report(2, UNSPENT), lock(), report(4, UNSPENT))
    const renewed = state(LOGIN, result(2))

    expect(retryTimesAfter([100, once]).heldUntil(once, at(100))).toBe(100 + pause(1))
    expect(retryTimesAfter([100, once], [700, twice]).heldUntil(twice, at(700))).toBe(
      700 + pause(2),
    )
    expect(retryTimesAfter([100, once], [110, renewed]).heldUntil(renewed, at(110))).toBeNull()
    expect(retryTimesAfter([100, once]).heldUntil(once, at(100 + pause(1)))).toBeNull()
  })

  test("with a storage witness, the pause is long, unless the refresh is in doubt", () => {
    const heldUntil = (entry: LogEntry): number | null => {
      const failed = state(LOGIN, lock(), entry)
      const storage = { ...failed.members[0]!, id: `${STORAGE_WITNESS_KEY}.1` }
      const withStorage = { ...failed, members: [...failed.members, storage] }
      return retryTimesAfter([0, withStorage]).heldUntil(withStorage, at(0))
    }

    expect(heldUntil(report(2, UNSPENT))).toSatisfy((ms: number) => ms >= 10_000 && ms <= 12_000)
    expect(heldUntil(report(2, DOUBT)) ?? 0).toBeLessThanOrEqual(1_000)
  })

  test("a caller in a hurry ends the pause after a failure, but not what the server asked for", () => {
    const once = state(LOGIN, lock(), report(2, UNSPENT))
    const asked = state(LOGIN, lock(), later(WALL + 60_000, 60_000))
    const [own, byServer] = [retryTimesAfter([100, once]), retryTimesAfter([100, asked])]

    own.endPause()
    byServer.endPause()

    expect(own.heldUntil(once, at(100))).toBeNull()
    expect(byServer.heldUntil(asked, at(100))).toBeGreaterThan(10_000)
  })

  test("the pause after a failure continues in the next process, which reads it from the log", () => {
    const once = state(LOGIN, lock(), report(2, UNSPENT))
    const many = { ...once, failures: 7 }
    const lateBy = (ms: number): ClockReadings => ({ now: 0, wall: ASKED_MS + ms })
    const read = (ms: number): number | null => {
      const waits = new RetryTimes("a", 0)
      waits.applied(state(LOGIN, lock()), many, lateBy(ms))
      return waits.heldUntil(many, lateBy(ms))
    }

    expect(read(0)).toBe(pause(7))
    expect(read(1_000)).toBe(pause(7) - 1_000)
    expect(read(60_000)).toBeNull()
    // The member that asked for the refresh lock had a clock that was an hour ahead.
    expect(read(-HOUR)).toBe(pause(7))
  })

  test("a holder that was killed before it sent anything causes no pause, unless it happens again", () => {
    const unsent = { type: "unspent", cause: UNUSED_LOCK_CAUSE } as const
    const once = state(LOGIN, lock(), report(2, unsent))
    const twice = state(LOGIN, lock(), report(2, unsent), lock(), report(4, unsent))

    expect(retryTimesAfter([100, once]).heldUntil(once, at(100))).toBeNull()
    expect(retryTimesAfter([100, once], [110, twice]).heldUntil(twice, at(110))).toBe(
      110 + pause(2),
    )
  })

  test("a log entry that is no failure starts no new pause", () => {
    const once = state(LOGIN, lock(), report(2, UNSPENT))
    const again = { ...once, lock: state(LOGIN, lock()).lock }
    const soon = state(LOGIN, lock(), later(WALL + 4 * HOUR, HOUR))

    expect(retryTimesAfter([100, once], [500, again]).heldUntil(again, at(110))).toBe(
      100 + pause(1),
    )
    expect(retryTimesAfter([100, soon], [500, { ...soon }]).heldUntil(soon, at(5_000))).toBe(
      100 + HOUR,
    )
  })

  test("a Retry-After lasts by the server's time, and no longer than asked for since it was heard", () => {
    const soon = state(LOGIN, lock(), later(WALL + 30_000, 30_000))
    const ahead = state(LOGIN, lock(), later(WALL + 4 * HOUR, 60_000))

    expect(retryTimesAfter([100, soon]).heldUntil(soon, at(5_000))).toBe(30_000)
    expect(retryTimesAfter([100, soon]).heldUntil(soon, at(30_000))).toBeNull()
    expect(retryTimesAfter([100, ahead]).heldUntil(ahead, at(5_000))).toBe(60_100)
  })

  test("a Retry-After in a snapshot lasts no longer than asked for since the snapshot was read", () => {
    const ahead = state(LOGIN, lock(), later(WALL + 4 * HOUR, 60_000))
    const waits = retryTimesAfter([100, ahead])
    waits.restored(200)

    expect(waits.heldUntil(ahead, at(200))).toBe(60_200)
    expect(waits.heldUntil({ ...ahead, retry: null }, at(200))).toBeNull()
  })
})

describe("a pair whose refresh token was sent twice", () => {
  test("a pair whose refresh token was sent twice waits until no such request can be in progress", () => {
    const twice = state(LOGIN, result(2, { resent: true, issuedAtMs: WALL - 50_000 }))
    const waits = retryTimesAfter([100, twice])

    expect(waits.heldUntil(twice, at(100))).toBe(REQUEST_LIFE_MS - 50_000)
    expect(waits.heldUntil(twice, at(REQUEST_LIFE_MS - 50_000))).toBeNull()
  })

  test("the wait after a token was sent twice is limited, although the holder's clock was four hours ahead", () => {
    const twice = state(LOGIN, result(2, { resent: true, issuedAtMs: WALL + 4 * HOUR }))
    const told = { ...twice, lock: state(LOGIN, result(2), lock("b", 2)).lock }

    expect(retryTimesAfter([100, twice]).heldUntil(twice, at(200))).toBe(100 + REQUEST_LIFE_MS)
    expect(retryTimesAfter([100, twice], [150, told]).heldUntil(told, at(200))).toBe(
      100 + REQUEST_LIFE_MS,
    )
  })

  test("the wait after a token was sent twice counts from when it was heard of, if a reboot left the clock unsure", () => {
    const twice = state(LOGIN, result(2, { resent: true, issuedAtMs: WALL - 50_000 }))
    const unsure = { ...at(200), knownSinceMs: Infinity }

    expect(retryTimesAfter([100, twice]).heldUntil(twice, unsure)).toBe(100 + REQUEST_LIFE_MS)
    expect(
      retryTimesAfter([100, twice]).heldUntil(twice, { ...unsure, knownSinceMs: WALL - 50_000 }),
    ).toBe(REQUEST_LIFE_MS - 50_000)
    expect(retryTimesAfter().heldUntil(state(LOGIN), unsure)).toBeNull()
    expect(retryTimesAfter().heldUntil({ ...state(LOGIN), pair: null }, unsure)).toBeNull()
  })

  test("the wait after a token was sent twice counts from the last correction of the clock", () => {
    const twice = state(LOGIN, result(2, { resent: true, issuedAtMs: WALL - 50_000 }))
    const moved = { ...at(200), knownSinceMs: WALL - 20_000 }

    expect(retryTimesAfter([100, twice]).heldUntil(twice, moved)).toBe(REQUEST_LIFE_MS - 20_000)
  })

  test("a pair whose refresh token was sent once does not wait", () => {
    expect(retryTimesAfter().heldUntil(state(LOGIN), at(0))).toBeNull()
    expect(retryTimesAfter().heldUntil({ ...state(LOGIN), pair: null }, at(0))).toBeNull()
  })
})

describe("the time of a doubt", () => {
  const told = (sinceMs: number, sentAtMs: number | null): ClusterState =>
    state(
      provider({ type: "multi-use" }),
      LOGIN,
      lock("b"),
      report(3, { ...DOUBT, atMs: sinceMs, sentAtMs }, "b"),
    )
  const open = state(provider({ type: "multi-use" }), LOGIN, lock("b"))

  test("a doubt begins at the time that its holder states", () => {
    const past = told(WALL - 9_000, WALL - 10_000)

    expect(retryTimesAfter([100, past]).lock(past, at(500))?.doubt).toMatchObject({
      sinceMs: WALL - 9_000,
    })
    expect(retryTimesAfter([100, open]).lock(open, at(500))).toBe(open.lock)
    expect(retryTimesAfter().lock(state(LOGIN), at(0))).toBeNull()
  })

  test("a doubt begins no later than it was heard of, whatever its holder's clock showed", () => {
    const ahead = told(WALL + 4 * HOUR, WALL + 4 * HOUR)
    const waits = retryTimesAfter([50, open], [100, ahead])
    const doubt = { sinceMs: WALL + 100 }

    expect(waits.lock(ahead, at(100))?.doubt).toMatchObject(doubt)
    expect(waits.lock(ahead, at(5_000))?.doubt).toMatchObject(doubt)
    // The clock was set back while the process ran. The doubt was heard of 4.9 s ago, so it counts
    // from 4.9 s before the new time.
    expect(waits.lock(ahead, { now: 5_000, wall: WALL })?.doubt).toMatchObject({
      sinceMs: WALL - 4_900,
    })
  })

  test("no date of the log opens a grace window, but the uptime since this member's own request does", () => {
    const past = told(WALL - 9_000, WALL - 10_000)
    const waits = retryTimesAfter([100, past])

    expect(waits.lock(past, at(500))?.doubt?.sentAtMs).toBeNull()
    waits.sent(3, 10_000, at(500))
    expect(waits.lock(past, at(900))?.doubt?.sentAtMs).toBe(WALL + 500 - 10_000)
    waits.sent(4, 10_000, at(500))
    expect(waits.lock(past, at(900))?.doubt?.sentAtMs).toBeNull()
  })

  // Found by the simulator, seed 2107: when the clock went back by four hours, an old request
  // seemed to be recent, and its grace window open.
  test("a grace window of 30 s stays closed when its member takes over a time that is four hours behind", () => {
    const past = told(WALL - 9_000, WALL - 10_000)
    const waits = retryTimesAfter([100, past])
    waits.sent(3, 10_000, at(500))

    const wall = WALL + 49_000 - 4 * HOUR
    const behind = { now: 49_000, wall, knownSinceMs: WALL - 4 * HOUR }

    expect(waits.lock(past, behind)?.doubt?.sentAtMs).toBe(wall - 58_500)
  })

  // Found by the simulator, seed 965: under `confirm` the token was sent again after 18 s, when the
  // first request could still arrive.
  test("a request stays as old as it is when its member guesses another time", () => {
    const past = told(WALL - 9_000, WALL - 10_000)
    const waits = retryTimesAfter([100, past])
    waits.sent(3, 10_000, { ...at(500), knownSinceMs: Infinity })

    const hourAhead = { now: 8_500, wall: WALL + HOUR, knownSinceMs: Infinity }
    expect(waits.lock(past, hourAhead)?.doubt?.sentAtMs).toBe(WALL + HOUR - 18_000)
    // The monotonic clock stops while the machine sleeps, but the uptime includes sleep.
    const slept = { ...hourAhead, uptime: 60_500 }
    expect(waits.lock(past, slept)?.doubt?.sentAtMs).toBe(WALL + HOUR - 70_000)
  })

  test("a doubt counts from when it was heard of if a reboot left the clock unsure, and has no grace window", () => {
    const past = told(WALL - 9_000, WALL - 10_000)

    expect(
      retryTimesAfter([100, past]).lock(past, { ...at(500), knownSinceMs: Infinity })?.doubt,
    ).toEqual({
      ...past.lock?.doubt,
      sinceMs: WALL + 100,
      sentAtMs: null,
    })
  })

  test("a doubt from before the clock was corrected counts from the correction, and has no grace window", () => {
    const past = told(WALL - 9_000, WALL - 10_000)
    const moved = { ...at(60_000), knownSinceMs: WALL + 40 }

    expect(retryTimesAfter([100, past]).lock(past, moved)?.doubt).toEqual({
      ...past.lock?.doubt,
      sinceMs: WALL + 40,
      sentAtMs: null,
    })
    expect(retryTimesAfter([20, past]).lock(past, moved)?.doubt?.sinceMs).toBe(WALL + 20)
    expect(
      retryTimesAfter([100, past]).lock(past, { ...moved, knownSinceMs: WALL - 9_500 })?.doubt,
    ).toEqual({
      ...past.lock?.doubt,
      sentAtMs: null,
    })
  })

  test("a doubt that is reported again keeps its first time, and a doubt about another refresh lock has its own", () => {
    const ahead = told(WALL + 4 * HOUR, null)
    const other: ClusterState = {
      ...ahead,
      lock: ahead.lock === null ? null : { ...ahead.lock, number: 9 },
    }

    expect(
      retryTimesAfter([100, ahead], [200, open], [300, { ...open, lock: null }]).lock(
        open,
        at(300),
      ),
    ).toBe(open.lock)
    expect(
      retryTimesAfter([100, ahead], [200, { ...ahead }]).lock(ahead, at(300))?.doubt?.sinceMs,
    ).toBe(WALL + 100)
    expect(retryTimesAfter([100, ahead], [200, other]).lock(other, at(300))?.doubt?.sinceMs).toBe(
      WALL + 200,
    )
  })

  test("a doubt in a snapshot counts from when the snapshot was read", () => {
    const ahead = told(WALL + 4 * HOUR, null)
    const waits = retryTimesAfter([100, ahead])
    waits.restored(200)

    expect(waits.lock(ahead, at(300))?.doubt?.sinceMs).toBe(WALL + 200)
  })
})

describe("the time until an open refresh lock may be replaced", () => {
  const open = state(provider({ type: "multi-use" }), LOGIN, lock("b"))

  test("an open refresh lock may be replaced fifteen seconds after it was heard of", () => {
    const waits = retryTimesAfter([100, open])

    expect(waits.replaceableFrom(open, at(200))).toBe(15_100)
    const renamed = { ...open, failures: 0 }
    waits.applied(open, renamed, at(5_000))
    expect(waits.replaceableFrom(renamed, at(5_000))).toBe(15_100)
  })

  test("each open refresh lock has its own time until it may be replaced", () => {
    const next = state(provider({ type: "multi-use" }), LOGIN, lock("b"), lock("c", 1, 3))

    expect(retryTimesAfter([100, open], [9_000, next]).replaceableFrom(next, at(9_000))).toBe(
      24_000,
    )
  })

  test("an open refresh lock in doubt may be replaced as soon as the doubt was heard of", () => {
    const told = { ...DOUBT, atMs: WALL + 4 * HOUR }
    const doubt = state(provider({ type: "multi-use" }), LOGIN, lock("b"), report(3, told, "b"))

    expect(retryTimesAfter([50, open], [100, doubt]).replaceableFrom(doubt, at(300))).toBe(100)
  })

  test("an open refresh lock may never be replaced where a second use can end the login", () => {
    const strict = state(provider({ type: "strict" }), LOGIN, lock("b"))

    expect(retryTimesAfter([100, strict]).replaceableFrom(strict, at(HOUR))).toBe(Infinity)
  })
})

// Found by the simulator, seeds 5098 and 90: after a reboot the members trusted the wall clock. It
// was wrong, and so all waiting times seemed to be over.
describe("a member that does not know the time after a reboot", () => {
  const unsure = (ms: number): ClockReadings => ({ now: ms, wall: 1e12, knownSinceMs: Infinity })
  const resent = { ...state(LOGIN), resentAtMs: 0 }

  test("a member that does not know the time waits until an earlier request has ended, from when it heard of the pair", () => {
    const waits = new RetryTimes("a", 0)

    expect(waits.heldUntil(resent, unsure(10))).toBe(REQUEST_LIFE_MS)
    expect(waits.heldUntil(resent, unsure(REQUEST_LIFE_MS))).toBeNull()
  })

  test("a member that does not know the time waits for as long as Retry-After asked", () => {
    const waits = new RetryTimes("a", 0)
    const busy = { ...state(LOGIN), retry: { notBeforeMs: 5, delayMs: 90_000, cause: "http_429" } }

    expect(waits.heldUntil(busy, unsure(10))).toBe(90_000)
  })

  test("a member that is alone and does not know the time counts a wait from the first process on, not from each one", () => {
    const waits = new RetryTimes("a", 0)
    const busy = { ...state(LOGIN), retry: { notBeforeMs: 5, delayMs: 90_000, cause: "http_429" } }

    const minuteLater = { ...unsure(10), guessedSinceMs: 1e12 - 60_000 }
    expect(waits.heldUntil(busy, minuteLater)).toBe(10 + 30_000)
    expect(waits.heldUntil(resent, minuteLater)).toBe(10 + REQUEST_LIFE_MS - 60_000)
  })

  test("a member that does not know the time counts a doubt from when it heard of it, without a grace window", () => {
    const waits = new RetryTimes("a", 0)
    const open = state(LOGIN, lock(), report(2, DOUBT))

    const { doubt } = waits.lock(open, unsure(7_000)) ?? {}

    expect(doubt).toMatchObject({ sinceMs: 1e12 - 7_000, sentAtMs: null })
  })
})

test("a request that couldn't be prepared delays only the member that has failed", () => {
  const heldAfter = (holder: string): number | null => {
    const failed = { ...state(LOGIN), askedAtMs: WALL, failures: 8, lastFailure: "prepare_failed" }
    return retryTimesAfter([0, state(LOGIN, lock(holder))], [0, failed]).heldUntil(failed, at(0))
  }

  expect(heldAfter("a")).toBeGreaterThan(0)
  expect(heldAfter("b")).toBeNull()
})

describe("whether the requests of an in-doubt refresh can still arrive", () => {
  const sent = { sentAtMs: WALL, sinceMs: WALL + 120_000 }
  /** The first moment, on the monotonic clock, at which they can't. */
  const goneFromMs = (times: RetryTimes, doubted: Parameters<RetryTimes["areRequestsGone"]>[0]) =>
    Array.from({ length: 600 }, (_, second) => second * 1_000).find((now) =>
      times.areRequestsGone(doubted, at(now)),
    )

  test.for([
    ["from the only request", lockInDoubt(sent), 0],
    [
      "from the report if the request has no time",
      lockInDoubt({ ...sent, sentAtMs: null }),
      120_000,
    ],
    [
      "from when the last of several was given up",
      { ...lockInDoubt({ ...sent, sends: 3 }), givenUpMs: WALL + 200_000 },
      200_000,
    ],
  ] as const)("their life counts %s", ([, doubted, fromMs]) => {
    expect(goneFromMs(new RetryTimes("a", 0), doubted)).toBe(fromMs + REQUEST_LIFE_MS)
  })

  test("a request that was open during a sleep may have left at the wake", () => {
    const times = new RetryTimes("a", 0)
    times.woke(100_000)

    expect(goneFromMs(times, lockInDoubt(sent))).toBe(100_000 + REQUEST_LIFE_MS)
  })

  test("without a time for the last of several requests, or without a doubt, nothing is known", () => {
    const times = new RetryTimes("a", 0)

    expect(goneFromMs(times, lockInDoubt({ ...sent, sends: 3 }))).toBeUndefined()
    expect(goneFromMs(times, { ...lockInDoubt(), doubt: null })).toBeUndefined()
  })
})
