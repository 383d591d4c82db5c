import { describe, expect, test } from "vitest"

import {
  LocalFallbackRefresh,
  type LocalFallbackView,
} from "../../../../src/core/refresh/planner/offline.ts"
import type { ClockReadings } from "../../../../src/core/refresh/types.ts"
import { pair } from "../fixtures.ts"

/** A token pair that ends when the monotonic clock shows 20 minutes. */
const PAIR = pair(1, { lifetimeMs: 1_200_000 })
const ENDS = 1_200_000
const at = (now: number): ClockReadings => ({ now, wall: PAIR.issuedAtMs + now })

const STRICT: LocalFallbackView = {
  pair: PAIR,
  policy: { type: "strict" },
  fallback: "proof",
  isEagerOff: false,
  force: false,
}
const MULTI: LocalFallbackView = { ...STRICT, policy: { type: "multi-use" } }
const EAGER: LocalFallbackView = { ...STRICT, fallback: "eager" }
const urgent = (view: LocalFallbackView): LocalFallbackView => ({ ...view, force: true })

/**
 * A member that has had no leader since the time 0. With `drawn = 1` its random pauses are the
 * longest possible ones.
 */
const alone = (drawn = 1): LocalFallbackRefresh => new LocalFallbackRefresh(() => drawn, 0)

type Step = ReturnType<LocalFallbackRefresh["next"]>

/** Returns what the member does at this time, apart from asking its peers. */
function nextStep(mine: LocalFallbackRefresh, view: LocalFallbackView, now: number): Step {
  const step = mine.next(view, at(now))
  return step?.type === "ask" ? mine.next(view, at(now)) : step
}

const spends = (mine: LocalFallbackRefresh, view: LocalFallbackView, now: number): boolean =>
  nextStep(mine, view, now)?.type === "spend"

describe("a member that hears no leader", () => {
  test("a member counts as alone four seconds after it lost its leader, until it hears one", () => {
    const mine = alone()

    expect(mine.fromMs).toBe(4_000)
    mine.leaderChanged(true, at(5_000))
    expect(mine.fromMs).toBe(Infinity)
    mine.leaderChanged(false, at(6_000))
    expect(mine.fromMs).toBe(10_000)
  })

  test("a member without a leader asks its peers at once, and then after pauses that double up to a minute", () => {
    const mine = alone()
    const asked: number[] = []
    for (let now = 0; now < 200_000; now += 500) {
      if (mine.next(STRICT, at(now))?.type === "ask") asked.push(now / 500)
    }

    // Times in half seconds. The pauses between them are 1 + 2, 1 + 4, ... 1 + 120.
    expect(asked).toEqual([0, 3, 8, 17, 34, 67, 132, 253, 374])
  })

  test("a member without a leader waits half a second at least before it asks its peers again", () => {
    const mine = alone(0)
    mine.next(STRICT, at(0))

    expect(mine.next(STRICT, at(0))).toEqual({ type: "wait", untilMs: 500 })
    expect(mine.next(STRICT, at(500))).toEqual({ type: "ask" })
  })

  test("after a sleep a member asks its peers at once, and counts as alone four seconds later", () => {
    const mine = alone()
    for (const now of [0, 1_500]) mine.next(STRICT, at(now))
    mine.leaderChanged(false, at(1_600))

    expect(mine.next(STRICT, at(1_600))).toEqual({ type: "ask" })
    expect(mine.next(STRICT, at(1_600))).toEqual({ type: "wait", untilMs: 3_100 })
    expect(mine.fromMs).toBe(5_600)
  })

  test("a member does nothing on its own once it hears a leader", () => {
    const mine = alone()
    mine.leaderChanged(true, at(0))

    expect(mine.next(urgent(MULTI), at(ENDS))).toBeNull()
  })
})

describe("a member that is alone refreshes", () => {
  test.each([
    [1_200_000, 60_000],
    [100_000, 10_000],
  ])(
    "a member that is alone refreshes a token that lives %i ms only in its last %i ms",
    (lifetimeMs, margin) => {
      const view = { ...MULTI, pair: { ...PAIR, lifetimeMs } }

      expect(spends(alone(), view, lifetimeMs - margin - 1)).toBe(false)
      expect(nextStep(alone(), view, lifetimeMs - margin)).toEqual({
        type: "spend",
        pair: view.pair,
        consent: false,
      })
    },
  )

  test("a member that is alone judges the end of the token by the server's time", () => {
    const mine = alone()
    mine.next(MULTI, { now: 10_000, wall: PAIR.issuedAtMs + ENDS - 61_000 })

    expect(mine.next(MULTI, { now: 10_000, wall: PAIR.issuedAtMs + ENDS - 61_000 })).toEqual({
      type: "wait",
      untilMs: 11_000,
    })
  })

  test("a member that is alone refreshes earlier on a forced demand, but not before four seconds have passed", () => {
    const mine = alone(0)
    mine.next(urgent(MULTI), at(3_900))

    expect(mine.next(urgent(MULTI), at(3_900))).toEqual({ type: "wait", untilMs: 4_000 })
    expect(mine.next(urgent(MULTI), at(4_000))).toMatchObject({ type: "spend", consent: false })
  })

  test("a member that is alone sends one refresh at a time", () => {
    const mine = alone()
    nextStep(mine, urgent(MULTI), 4_000)

    expect(mine.next(urgent(MULTI), at(400_000))).toBeNull()
    mine.ended(PAIR.lineage, null, at(400_000))
    expect(spends(mine, urgent(MULTI), 400_000)).toBe(true)
  })

  test.each(["strict", "reject", "confirm", "idempotent"] as const)(
    "a member that is alone never refreshes under %s without the user's consent",
    (type) => {
      expect(spends(alone(), { ...urgent(STRICT), policy: { type } }, ENDS)).toBe(false)
    },
  )

  test("a member that is alone does not refresh if the policy is unknown or the application forbids it", () => {
    expect(spends(alone(), { ...urgent(STRICT), policy: null }, ENDS)).toBe(false)
    expect(spends(alone(), { ...urgent(MULTI), fallback: "never" }, ENDS)).toBe(false)
  })

  test("a member that is alone refreshes under multi-use as often as needed, with pauses that double", () => {
    const mine = alone()
    nextStep(mine, urgent(MULTI), 4_000)
    mine.ended(PAIR.lineage, { type: "in-doubt", cause: "TIMEOUT" }, at(4_000))

    expect(mine.heldUntil(at(4_000))).toBe(5_000)
    expect(spends(mine, urgent(MULTI), 4_999)).toBe(false)
    expect(spends(mine, urgent(MULTI), 5_000)).toBe(true)
    mine.ended(PAIR.lineage, { type: "unsent", cause: "ECONNREFUSED" }, at(5_000))
    expect(mine.heldUntil(at(5_000))).toBe(7_000)
    expect(mine.heldUntil(at(7_000))).toBeNull()
  })

  test("a successful refresh resets the pauses of a member that is alone", () => {
    const mine = alone()
    for (const end of [{ type: "unsent", cause: "x" } as const, null]) {
      mine.ended(PAIR.lineage, end, at(0))
    }
    mine.ended(PAIR.lineage, { type: "unsent", cause: "x" }, at(10_000))

    expect(mine.heldUntil(at(10_000))).toBe(11_000)
  })
})

describe("a member that is alone and has consent", () => {
  test("the user's consent allows a member that is alone one refresh under any policy", () => {
    const mine = alone()
    mine.allow()

    expect(nextStep(mine, STRICT, 4_000)).toEqual({ type: "spend", pair: PAIR, consent: true })
    mine.ended(PAIR.lineage, { type: "in-doubt", cause: "TIMEOUT" }, at(4_000))
    expect(spends(mine, urgent(STRICT), ENDS)).toBe(false)
  })

  test("the user's consent allows a refresh although the application forbids refreshes without a quorum", () => {
    const mine = alone()
    mine.allow()

    expect(spends(mine, { ...STRICT, fallback: "never" }, 4_000)).toBe(true)
  })

  test("the user's consent skips the member's own pause, but not the server's Retry-After", () => {
    const mine = alone()
    mine.ended(PAIR.lineage, { type: "unsent", cause: "ECONNREFUSED" }, at(4_000))
    mine.allow()
    expect(spends(mine, STRICT, 4_000)).toBe(true)

    const told = alone()
    const notBeforeMs = at(90_000).wall
    told.ended(
      PAIR.lineage,
      { type: "retry-later", cause: "http_429", notBeforeMs, delayMs: 90_000 },
      at(4_000),
    )
    told.allow()
    expect(spends(told, STRICT, 89_999)).toBe(false)
    expect(spends(told, STRICT, 90_000)).toBe(true)
  })

  test("the user's consent without a quorum lapses when a leader is heard", () => {
    const mine = alone()
    mine.allow()
    mine.leaderChanged(true, at(4_000))
    mine.leaderChanged(false, at(5_000))

    expect(spends(mine, STRICT, ENDS)).toBe(false)
  })

  test("consent in advance allows a member that is alone one refresh per token, near its end", () => {
    const mine = alone()

    expect(spends(mine, EAGER, ENDS - 60_001)).toBe(false)
    expect(nextStep(mine, EAGER, ENDS - 60_000)).toMatchObject({ type: "spend", consent: false })
    mine.ended(PAIR.lineage, { type: "in-doubt", cause: "TIMEOUT" }, at(ENDS))
    expect(spends(mine, urgent(EAGER), ENDS + 90_000)).toBe(false)
    expect(spends(mine, { ...EAGER, pair: pair(2) }, ENDS + 90_000)).toBe(true)
  })

  test("consent in advance counts again if the request did not leave, or if the server kept the token", () => {
    const unsent = alone()
    nextStep(unsent, EAGER, ENDS)
    unsent.ended(PAIR.lineage, { type: "unsent", cause: "ECONNREFUSED" }, at(ENDS))
    expect(spends(unsent, EAGER, ENDS + 1_000)).toBe(true)

    const kept = alone()
    nextStep(kept, EAGER, ENDS)
    kept.ended(PAIR.lineage, null, at(ENDS))
    expect(spends(kept, EAGER, ENDS)).toBe(true)
  })
})

describe("a member that is alone and was rejected", () => {
  test("a member that is alone does not send a rejected token again, even when forced", () => {
    const told = alone()
    told.ended(PAIR.lineage, { type: "rejected", cause: "invalid_grant" }, at(0))
    const recorded = alone()
    recorded.refuse(PAIR.lineage, "invalid_grant")

    for (const mine of [told, recorded]) {
      mine.allow()
      expect(spends(mine, urgent(MULTI), ENDS)).toBe(false)
      mine.leaderChanged(true, at(ENDS))
      mine.leaderChanged(false, at(ENDS))
      expect(spends(mine, urgent(MULTI), ENDS + 90_000)).toBe(false)
      expect(spends(mine, { ...urgent(MULTI), pair: pair(2) }, ENDS + 90_000)).toBe(true)
    }
  })

  test.each<[string, (mine: LocalFallbackRefresh) => void]>([
    ["somebody insists", (mine) => mine.retryRefusedClient()],
    ["a person accepts the cost", (mine) => mine.allow()],
    [
      "a leader was heard",
      (mine) => {
        mine.leaderChanged(true, at(ENDS))
        mine.leaderChanged(false, at(ENDS))
      },
    ],
  ])(
    "a member that is alone and whose client was rejected does not ask again until %s",
    (_, change) => {
      const mine = alone()
      mine.ended(PAIR.lineage, { type: "misconfigured", cause: "invalid_client" }, at(0))

      expect(spends(mine, urgent(MULTI), ENDS)).toBe(false)
      change(mine)
      expect(spends(mine, urgent(MULTI), ENDS + 90_000)).toBe(true)
    },
  )

  test("a member that is alone obeys Retry-After, also if a leader was heard meanwhile", () => {
    const mine = alone()
    const notBeforeMs = at(90_000).wall
    mine.ended(
      PAIR.lineage,
      { type: "retry-later", cause: "http_429", notBeforeMs, delayMs: 90_000 },
      at(0),
    )
    mine.leaderChanged(true, at(10_000))
    mine.leaderChanged(false, at(20_000))

    expect(mine.heldUntil(at(50_000))).toBe(90_000)
    expect(mine.heldUntil({ now: 0, wall: notBeforeMs - 1_000 })).toBe(1_000)
    // If the clock was set back by four hours meanwhile, the member still waits only for the minute
    // and a half that the server asked for.
    expect(mine.heldUntil({ now: 50_000, wall: notBeforeMs - 4 * 3_600_000 })).toBe(90_000)
    expect(spends(mine, urgent(MULTI), 89_999)).toBe(false)
    expect(spends(mine, urgent(MULTI), 90_000)).toBe(true)
  })
})

test("a member that is alone reports the cause of its last failure until it has a pair or a leader", () => {
  const mine = alone()
  const fail = (): void => mine.ended(PAIR.lineage, { type: "unsent", cause: "ENOENT" }, at(0))

  expect(mine.trouble).toBeNull()
  fail()
  expect(mine.trouble).toBe("ENOENT")
  mine.ended(PAIR.lineage, null, at(0))
  expect(mine.trouble).toBeNull()
  fail()
  mine.leaderChanged(false, at(0))
  expect(mine.trouble).toBe("ENOENT")
  expect(mine.heldUntil(at(0))).toBe(1_000)
  mine.leaderChanged(true, at(0))
  expect(mine.trouble).toBeNull()
  expect(mine.heldUntil(at(0))).toBeNull()
  fail()
  expect(mine.heldUntil(at(0))).toBe(1_000)
})
