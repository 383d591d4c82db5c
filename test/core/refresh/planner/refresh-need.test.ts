import { expect, test } from "vitest"
import { refreshPolicyOf } from "../../../../src/core/refresh/planner/refresh-policy.ts"
import { RefreshNeeds } from "../../../../src/core/refresh/planner/needs.ts"
import { pair } from "../fixtures.ts"

const DAY = 86_400_000
const FIRST = { rank: 0, of: 1 }

/**
 * The refresh needs of a login that nobody uses, and whose tokens are old enough to be refreshed.
 */
function idle() {
  const demand = new RefreshNeeds(refreshPolicyOf({ idleLimitMs: 30 * DAY }), () => 0)
  const old = pair(3, { issuedAtMs: 0 })
  const plan = (now: number): number => demand.plan(old, { now, wall: 5 * DAY + now }, FIRST)
  return { demand, old, plan }
}

test("a refresh of an unused login is tried for half a minute, and again later", () => {
  const { demand, plan } = idle()

  expect(plan(0)).toBe(30_000)
  expect(demand.need).toEqual({
    epoch: 1,
    generation: 3,
    force: false,
    isScheduled: true,
    untilMs: 30_000,
  })
  expect(demand.renewsAt).toBe(null)
  expect(plan(29_999)).toBe(30_000)
  expect(plan(30_000)).toBe(Infinity)
  expect(demand.need).toBe(null)
  expect(demand.isInUse).toBe(false)
  expect(demand.renewsAt).toBeCloseTo(30_000 + 0.07 * DAY)
})

test("a caller's demand does not expire, and stays forced", () => {
  const { demand, old, plan } = idle()
  plan(0)

  demand.want({ ...old, force: true })
  demand.want(old)

  expect(plan(DAY)).toBe(Infinity)
  expect(demand.need).toEqual({ epoch: 1, generation: 3, force: true, untilMs: Infinity })
})

test("a caller's demand follows the log back to an older pair, and ends with a newer pair or the login", () => {
  const { demand, old } = idle()
  demand.want(old)

  demand.newestPairChanged(null)
  expect(demand.need?.generation).toBe(3)
  demand.newestPairChanged(pair(2))
  expect(demand.need?.generation).toBe(2)
  demand.newestPairChanged(pair(3))
  expect(demand.need).toBe(null)
  demand.want(old)
  demand.currentPairChanged(pair(1, { epoch: 1 }))
  expect(demand.need?.epoch).toBe(1)
  demand.currentPairChanged(null)
  expect(demand.need).toBe(null)
})

test("a cluster without a pair needs no refresh", () => {
  const { demand } = idle()

  expect(demand.plan(null, { now: 0, wall: 5 * DAY }, FIRST)).toBe(Infinity)
  expect(demand.need).toBe(null)
})

test("a sleep postpones a scheduled need for two minutes, but not a caller's", () => {
  const needs = new RefreshNeeds(refreshPolicyOf({}), () => 0)
  const due = pair(1, { issuedAtMs: 0, lifetimeMs: 1_000, refreshLifetimeMs: null })
  const plan = (now: number) => needs.plan(due, { now, wall: now }, { rank: 0, of: 1 })
  needs.use(0)
  plan(1_000)
  expect(needs.need?.isScheduled).toBe(true)

  needs.woke(2_000)
  expect([plan(2_000), needs.need]).toEqual([122_000, null])

  needs.want(due)
  needs.woke(3_000)
  expect(needs.need).toMatchObject({ generation: 1 })
})
