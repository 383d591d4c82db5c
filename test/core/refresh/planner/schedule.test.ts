import { expect, test } from "vitest"

import { refreshPolicyOf } from "../../../../src/core/refresh/planner/refresh-policy.ts"
import { seededRandom } from "../../../../src/core/base/random.ts"
import { queueRankOf, Schedule } from "../../../../src/core/refresh/planner/schedule.ts"
import { STORAGE_WITNESS_KEY } from "../../../../src/core/refresh/state/member-id.ts"
import { member, pair } from "../fixtures.ts"

const MINUTE = 60_000
const DAY = 1_440 * MINUTE
const START = 1_800_000_000_000

/** A schedule whose random part is fixed, so that a refresh is due after half of a token's life. */
const half = (idleLimitMs: number): Schedule =>
  new Schedule(refreshPolicyOf({ idleLimitMs }), () => -2 / 3)

/**
 * Returns after how many ms a pair is refreshed that was issued `ageMs` after the start. Infinity
 * means never.
 */
function dueIn(schedule: Schedule, refreshLifetimeMs: number | null, ageMs = 0): number {
  const wall = START + ageMs
  const issued = { issuedAtMs: wall, lifetimeMs: 60 * MINUTE, refreshLifetimeMs }
  const dueMs = schedule.next(pair(1 + ageMs / DAY, issued), { now: 5_000, wall })
  return Math.min(dueMs, schedule.renewsAt ?? Infinity) - 5_000
}

test.each([
  ["by the life of its access token", DAY, 30 * MINUTE],
  ["by the life of its refresh token if that is shorter", 40 * MINUTE, 20 * MINUTE],
  ["even in the last minutes of a session", 4 * MINUTE, 2 * MINUTE],
])("the refresh of a login in use is scheduled %s", (_, refreshLifeMs, expected) => {
  const schedule = half(0)

  schedule.use(START)

  expect(dueIn(schedule, refreshLifeMs)).toBe(expected)
  expect(schedule.renewsAt).toBe(null)
})

test.each([
  ["is refreshed before its refresh token ends", 20 * DAY, 20 * DAY, 10 * DAY],
  ["is refreshed twice a week if the refresh token's life is unknown", 10 * DAY, null, 3.5 * DAY],
  ["is refreshed up to its idle limit", 5 * DAY, 10 * DAY, 5 * DAY],
  ["is not refreshed beyond its idle limit", 4 * DAY, 10 * DAY, Infinity],
  ["is not refreshed without an idle limit", 0, DAY, Infinity],
  ["is refreshed if its refresh token lives ten minutes", 10 * DAY, 10 * MINUTE, 5 * MINUTE],
  ["is not refreshed in the last minutes of a session", 10 * DAY, 9 * MINUTE, Infinity],
])("an unused login %s", (_, idleLimitMs, refreshLifeMs, expected) => {
  const schedule = half(idleLimitMs)

  expect(dueIn(schedule, refreshLifeMs)).toBe(expected)
  expect(schedule.renewsAt).toBe(expected === Infinity ? null : 5_000 + expected)
})

test("the limit for an unused login counts from its last use, not from a refresh", () => {
  const schedule = half(10 * DAY)
  schedule.use(START)
  schedule.renewed()

  expect(dueIn(schedule, null, 6 * DAY)).toBe(3.5 * DAY)
  expect(dueIn(schedule, null, 7 * DAY)).toBe(Infinity)
  schedule.use(START + 8 * DAY)
  schedule.renewed()
  expect(dueIn(schedule, null, 8 * DAY)).toBe(3.5 * DAY)
})

test("the refresh of an unused login is tried for half a minute, and again after a hundredth of its life", () => {
  const schedule = half(30 * DAY)
  const old = pair(1, { issuedAtMs: START - 5 * DAY })
  const at = (now: number) => ({ now, wall: START + now })

  expect(schedule.next(old, at(0))).toBe(0)
  expect(schedule.triesUntilMs).toBe(30_000)
  expect(schedule.next(old, at(30_000))).toBe(Infinity)
  expect(schedule.renewsAt).toBeCloseTo(30_000 + 0.07 * DAY)
  schedule.use(START)
  expect(schedule.next(old, at(40_000))).toBeLessThan(0)
  expect(schedule.triesUntilMs).toBe(Infinity)
})

test("a pair that is being replaced sets no timer", () => {
  const schedule = half(10 * DAY)
  expect(dueIn(schedule, null)).toBe(3.5 * DAY)

  expect(schedule.next(null, { now: 5_000, wall: START })).toBe(Infinity)
  expect(schedule.renewsAt).toBe(null)
})

test("members ask for a refresh lock one after the other between 60 and 75 percent of the token's life, the leader first", () => {
  const members = ["a", "b", "c", "d", "e"].map((id) => member(id))
  const issued = { issuedAtMs: START, lifetimeMs: 60 * MINUTE, refreshLifetimeMs: null }
  for (let seed = 0; seed < 200; seed += 1) {
    const [a = 0, b = 0, c = 0, d = 0, e = 0] = members.map(({ id }, at) => {
      const schedule = new Schedule(
        refreshPolicyOf({ idleLimitMs: 0 }),
        seededRandom(seed * 7 + at),
      )
      schedule.use(START)
      return schedule.next(pair(1, issued), { now: 0, wall: START }, queueRankOf(id, "c", members))
    })
    const row = [36 * MINUTE, c, d, e, a, b, 45 * MINUTE]

    expect(row.toSorted((one, other) => one - other)).toEqual(row)
  }
})

test("every member has its own time to ask for a refresh lock, also without a leader", () => {
  const members = ["a", "b", "c"].map((id) => member(id))

  const ranks = members.map(({ id }) => queueRankOf(id, null, members).rank)

  expect(ranks.toSorted((one, other) => one - other)).toEqual([0, 1, 2])
  expect(queueRankOf("x", "a", members)).toEqual({ rank: 2, of: 3 })
  expect(queueRankOf("x", null, [])).toEqual({ rank: 0, of: 1 })
})

test.each([
  [60 * MINUTE, 5_000],
  [40_000, 1_000],
])(
  "with a storage witness and tokens of %i ms, devices are due %i ms apart",
  (lifetimeMs, gapMs) => {
    const members = [member("a"), member(`${STORAGE_WITNESS_KEY}.7`, "witness"), member("b")]
    const issued = pair(1, { issuedAtMs: START, lifetimeMs, refreshLifetimeMs: null })
    const [a = 0, b = 0] = ["a", "b"].map((id, seed) => {
      const schedule = new Schedule(refreshPolicyOf({}), seededRandom(seed))
      schedule.use(START)
      // Each of them leads while they are apart.
      return schedule.next(issued, { now: 0, wall: START }, queueRankOf(id, id, members))
    })

    expect(b - a).toBeCloseTo(gapMs, 0)
    expect(b).toBeLessThanOrEqual(0.75 * lifetimeMs)
  },
)
