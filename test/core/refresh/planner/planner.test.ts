import { describe, expect, test } from "vitest"

import type { PlannerInput } from "../../../../src/core/refresh/planner/types.ts"
import { apply, initialClusterState } from "../../../../src/core/refresh/state/apply.ts"
import type { MemberId } from "../../../../src/core/refresh/types.ts"
import {
  keySet,
  LOGIN,
  member,
  REJECTED,
  report,
  result,
  state,
  lock,
  UNSPENT,
} from "../fixtures.ts"
import { Bench, KEYS, LOGGED_IN, OWNER_ONLY, typesOf, WALL } from "./bench.ts"

describe("a demand", () => {
  test("a demand on the leader makes it ask for a refresh lock", () => {
    const bench = new Bench("a", LOGGED_IN)

    expect(bench.demand()).toEqual([{ type: "propose", key: "take 1.1.-", entry: lock("a") }])
  })

  test("a demand on a follower makes it ask for a refresh lock as well", () => {
    const bench = new Bench("b", LOGGED_IN)

    expect(bench.demand()).toEqual([{ type: "propose", key: "take 1.1.-", entry: lock("b") }])
    expect(bench.demand()).toEqual([])
  })

  test("a demand on a member that may not refresh goes to the leader, again each second, until a refresh lock opens", () => {
    const bench = new Bench("d", OWNER_ONLY)
    const message = { type: "demand", epoch: 1, generation: 1 }

    expect(bench.demand()).toEqual([{ type: "send", to: "a", message }])
    expect(bench.planner.nextWakeAt).toBe(1_000)
    expect(bench.demand()).toEqual([])
    expect(bench.planner.nextWakeAt).toBe(1_000)
    bench.now = 1_000
    expect(bench.step({ type: "wake" })).toEqual([{ type: "send", to: "a", message }])
    bench.commit(lock("c"))
    bench.now = 2_000
    expect(bench.step({ type: "wake" })).toEqual([])
  })

  test("a demand for the next generation is sent without the pause of the last one", () => {
    const bench = new Bench("d", OWNER_ONLY)
    bench.demand()
    bench.commit(result(2))

    expect(typesOf(bench.demand())).toEqual(["send"])
  })

  test("a demand without a leader asks the peers for a newer pair, and asks for a refresh lock once a leader is heard", () => {
    const bench = new Bench("b", LOGGED_IN, null)
    const message = { type: "ask", epoch: 1, generation: 1 }

    expect(bench.demand()).toEqual([
      { type: "send", to: "a", message },
      { type: "send", to: "c", message },
    ])
    expect(bench.demand()).toEqual([])
    expect(typesOf(bench.step({ type: "leader", leader: "c" }))).toEqual(["propose"])
  })

  test("a demand for an older generation is dropped", () => {
    const bench = new Bench("a", state(KEYS, LOGIN, result(2)))

    expect(bench.step({ type: "demand", epoch: 1, generation: 1, force: true })).toEqual([])
    expect(bench.planner.needsRefresh).toBe(false)
  })

  test("a demand for an unknown pair, or without a login, is dropped", () => {
    for (const [epoch, generation] of [
      [2, 1],
      [1, 2],
    ] as const) {
      const bench = new Bench("a", LOGGED_IN)
      bench.step({ type: "demand", epoch, generation, force: true })
      expect(bench.planner.needsRefresh).toBe(false)
    }
    const nobody = new Bench("a", { ...LOGGED_IN, pair: null })
    nobody.demand(true)
    expect(nobody.planner.needsRefresh).toBe(false)
  })

  test("a demand on a leader that may not refresh is offered to all full members", () => {
    const message = { type: "offer", epoch: 1, generation: 1 }
    const none = { ...OWNER_ONLY, members: [member("d", "owner-only")] }

    expect(new Bench("d", OWNER_ONLY, "d").demand()).toEqual(
      ["a", "b", "c"].map((to) => ({ type: "send", to, message })),
    )
    expect(new Bench("d", none, "d").demand()).toEqual([])
  })

  test("a forced demand stays forced when another caller does not force it", () => {
    const told = { type: "misconfigured", cause: "invalid_client", atMs: 1 } as const
    const bench = new Bench("a", state(KEYS, LOGIN, lock(), report(3, told)))
    bench.demand(true)
    bench.step({ type: "proposal-ended", key: "take 1.1.-", result: "refused" })
    bench.demand()
    const again = bench.planner.nextWakeAt ?? 0

    expect(again).toBeGreaterThanOrEqual(50)
    expect(again).toBeLessThan(300)
    bench.now = again
    expect(typesOf(bench.step({ type: "wake" }))).toEqual(["propose"])
    expect(bench.planner.nextWakeAt).toBeNull()
  })

  test("a demand ends with a new current pair", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.demand()

    bench.commit(result(2))

    expect(bench.planner.needsRefresh).toBe(false)
  })

  test("a demand has no effect after the login has ended", () => {
    expect(new Bench("a", state(KEYS, LOGIN, lock(), report(3, REJECTED))).demand()).toEqual([])
  })

  test("a demand has no effect while the client is rejected, unless it is forced", () => {
    const told = { type: "misconfigured", cause: "invalid_client", atMs: 1 } as const
    const bench = new Bench("a", state(KEYS, LOGIN, lock(), report(3, told)))

    expect(bench.demand()).toEqual([])
    expect(typesOf(bench.demand(true))).toEqual(["propose"])
  })
})

describe("an offer of the refresh lock", () => {
  const asked = (from: MemberId): PlannerInput => ({
    type: "message",
    from,
    message: { type: "demand", epoch: 1, generation: 1 },
  })
  const offer = { type: "offer", epoch: 1, generation: 1 } as const

  test("the demand of a removed member leads to no refresh lock", () => {
    expect(new Bench("a", { ...LOGGED_IN, removed: ["z"] }).step(asked("z"))).toEqual([])
  })

  test("an offer goes to the member that asked, one every two seconds", () => {
    const bench = new Bench("a", LOGGED_IN)

    expect(bench.step(asked("c"))).toEqual([{ type: "send", to: "c", message: offer }])
    expect(bench.step(asked("b"))).toEqual([])
    bench.now = 2_000
    expect(bench.step(asked("b"))).toEqual([{ type: "send", to: "b", message: offer }])
  })

  test("an offer in answer to a member that may not refresh goes to a full one", () => {
    const members = [member("a", "owner-only"), member("b", "owner-only"), member("c")]
    const start = apply(initialClusterState("cluster", members), LOGIN, {
      index: 1,
      signed: true,
    }).state
    const bench = new Bench("a", start)

    expect(bench.step(asked("b")).filter(({ type }) => type === "send")).toEqual([
      { type: "send", to: "c", message: offer },
    ])
  })

  test("an offer is made for the current pair only", () => {
    const bench = new Bench("a", state(KEYS, LOGIN, result(2)))
    const message = { type: "demand", epoch: 1, generation: 1 } as const

    expect(bench.step({ type: "message", from: "b", message })).toEqual([])
    const other = { ...message, epoch: 2, generation: 2 }
    expect(bench.step({ type: "message", from: "b", message: other })).toEqual([])
  })

  test("an offer excludes others for two seconds, or until a refresh lock opens", () => {
    const bench = new Bench("a", LOGGED_IN)
    bench.step(asked("c"))
    expect(bench.step(asked("b"))).toEqual([])

    bench.commit(lock("b"))
    const keys = keySet(2, ["a", "c"])
    bench.commit({ type: "remove", member: "b", holderIsGone: true, keys })
    expect(bench.step(asked("c"))).toEqual([{ type: "send", to: "c", message: offer }])
  })

  test("an offer for another pair, or to a member that may not refresh, is ignored", () => {
    const next = { ...offer, generation: 2 }

    expect(new Bench("d", OWNER_ONLY).step({ type: "message", from: "a", message: offer })).toEqual(
      [],
    )
    expect(new Bench("b", LOGGED_IN).step({ type: "message", from: "a", message: next })).toEqual(
      [],
    )
  })

  test("an offer is not accepted while a pause or Retry-After lasts", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.commit(lock("c"))
    const told = {
      type: "retry-later",
      cause: "http_429",
      notBeforeMs: WALL + 30_000,
      delayMs: 30_000,
    } as const
    bench.commit(report(bench.open, told, "c"))

    expect(bench.step({ type: "message", from: "a", message: offer })).toEqual([])
    bench.now = 30_000
    expect(typesOf(bench.step({ type: "wake" }))).toEqual(["propose"])
  })

  test("an offer is made by the leader alone", () => {
    expect(new Bench("b", LOGGED_IN).step(asked("c"))).toEqual([])
  })

  test("an offer makes its receiver ask for a refresh lock, if it came from the leader", () => {
    const bench = new Bench("b", LOGGED_IN)

    expect(bench.step({ type: "message", from: "c", message: offer })).toEqual([])
    expect(bench.step({ type: "message", from: "a", message: offer })).toEqual([
      { type: "propose", key: "take 1.1.-", entry: lock("b") },
    ])
  })

  test("an offer lapses when a refresh lock opens, and is not accepted after that refresh lock has failed", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.step({ type: "message", from: "a", message: offer })
    bench.commit(lock("c"))

    expect(bench.commit(report(bench.open, UNSPENT, "c"))).toEqual([])
  })
})
