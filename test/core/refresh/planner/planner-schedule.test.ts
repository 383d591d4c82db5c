// What a member does without a caller: it tries again after failures, refreshes before the token
// ends, and makes encryption keys for members without any.

import { describe, expect, test } from "vitest"

import type { PlannerEffect } from "../../../../src/core/refresh/planner/types.ts"
import { initialClusterState } from "../../../../src/core/refresh/state/apply.ts"
import type { ClusterState } from "../../../../src/core/refresh/types.ts"
import {
  keySet,
  LOGIN,
  member,
  MEMBERS,
  pair,
  report,
  result,
  state,
  lock,
  UNSPENT,
} from "../fixtures.ts"
import { Bench, KEYS, LOGGED_IN, typesOf, WALL } from "./bench.ts"

describe("pauses after failures", () => {
  test("the next attempt after a failure waits at most a second, and then twice that", () => {
    const bench = new Bench("a", LOGGED_IN)
    bench.demand()
    bench.commit(lock("b"))
    bench.step({ type: "proposal-ended", key: "take 1.1.-", result: "committed" })
    bench.commit(report(bench.open, UNSPENT, "b"))

    const first = bench.planner.heldUntil({ now: 0, wall: WALL })

    expect(first).toBeGreaterThan(0)
    expect(first).toBeLessThanOrEqual(1_000)
    expect(bench.planner.nextWakeAt).toBe(first)
    bench.now = 1_000
    expect(typesOf(bench.step({ type: "wake" }))).toEqual(["propose"])
  })

  test("a server's Retry-After delays every member, by the server's time", () => {
    const bench = new Bench("a", LOGGED_IN)
    bench.commit(lock("b"))
    const told = {
      type: "retry-later",
      cause: "http_429",
      notBeforeMs: WALL + 30_000,
      delayMs: 30_000,
    } as const
    bench.commit(report(bench.open, told, "b"))

    expect(bench.demand()).toEqual([])
    expect(bench.planner.nextWakeAt).toBe(30_000)
    bench.now = 29_999
    expect(bench.step({ type: "wake" })).toEqual([])
    bench.now = 30_000
    expect(typesOf(bench.step({ type: "wake" }))).toEqual(["propose"])
  })
})

describe("the schedule", () => {
  test("a member does not refresh an account that is not used", () => {
    const bench = new Bench("a", LOGGED_IN)
    bench.now = 10_000_000

    expect(bench.step({ type: "wake" })).toEqual([])
    expect(bench.planner.nextWakeAt).toBeNull()
  })

  test("a member refreshes an account in use after 60 to 75 percent of the token's life", () => {
    const bench = new Bench("a", LOGGED_IN)
    bench.step({ type: "used" })
    const { lifetimeMs } = pair(1)

    const at = bench.planner.nextWakeAt ?? 0

    expect(at / lifetimeMs).toBeGreaterThanOrEqual(0.6)
    expect(at / lifetimeMs).toBeLessThan(0.75)
    bench.now = at
    expect(typesOf(bench.step({ type: "wake" }))).toEqual(["propose"])
  })

  test("a scheduled refresh does not retry a rejected client, and does not cancel the user's retry", () => {
    const told = { type: "misconfigured", cause: "invalid_client", atMs: 1 } as const
    const refused = state(KEYS, LOGIN, lock(), report(3, told))
    const idle = new Bench("a", refused)
    idle.step({ type: "used" })
    idle.now = 450_000
    expect(idle.step({ type: "wake" })).toEqual([])

    const insisted = new Bench("a", refused, null)
    insisted.demand(true)
    insisted.step({ type: "used" })
    insisted.now = 450_000
    insisted.step({ type: "wake" })
    expect(typesOf(insisted.step({ type: "leader", leader: "a" }))).toEqual(["propose"])
  })

  test("the use of an account counts for one refresh; the next one needs another use", () => {
    const bench = new Bench("a", LOGGED_IN)
    bench.step({ type: "used" })
    bench.commit(result(2))

    expect(bench.planner.nextWakeAt).toBeNull()
  })
})

describe("encryption keys", () => {
  const made = (number: number): PlannerEffect => ({ type: "make-keys", key: `keys ${number}` })
  /**
   * A member that has a leader, and has applied all entries that the leader had at its election.
   */
  const led = (self: string, of: ClusterState, leader = "a"): Bench => {
    const bench = new Bench(self, of, leader)
    bench.step({ type: "caught-up" })
    return bench
  }

  test("the first encryption keys are made by the leader alone", () => {
    const empty = initialClusterState("cluster", MEMBERS)

    expect(led("b", empty).step({ type: "wake" })).toEqual([])
    const leader = new Bench("a", empty)
    expect(leader.step({ type: "caught-up" })).toEqual([made(0)])
    expect(leader.step({ type: "wake" })).toEqual([])
    leader.step({ type: "proposal-ended", key: "keys 0", result: "committed" })
    leader.now = 1_000
    expect(leader.step({ type: "wake" })).toEqual([made(0)])
    leader.commit(KEYS)
    leader.step({ type: "proposal-ended", key: "keys 0", result: "committed" })
    leader.now = 2_000
    expect(leader.step({ type: "wake" })).toEqual([])
  })

  test("the first encryption keys are made by a full member if the leader is a witness", () => {
    const witnessed = initialClusterState("cluster", [
      member("a", "witness"),
      member("b"),
      member("c"),
    ])

    const asked = ["a", "b", "c"].map((self) =>
      new Bench(self, witnessed).step({ type: "caught-up" }),
    )

    expect(asked).toEqual([[], [made(0)], [made(0)]])
  })

  test("new encryption keys are made after a member with the old ones has left, before any refresh", () => {
    const bench = led("a", LOGGED_IN)

    expect(bench.commit({ type: "remove", member: "c", holderIsGone: false })).toEqual([made(1)])
    expect(bench.demand()).toEqual([])

    const next = { type: "keys", keys: keySet(2, ["a", "b"]) } as const
    expect(bench.commit(next)).toMatchObject([{ type: "propose", entry: { type: "lock" } }])
  })
})
