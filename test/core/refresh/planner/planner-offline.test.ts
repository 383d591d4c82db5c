import { describe, expect, test } from "vitest"

import type { PlannerInput } from "../../../../src/core/refresh/planner/types.ts"
import type { MemberId, PeerMessage, ResultEntry } from "../../../../src/core/refresh/types.ts"
import {
  LOGIN,
  pair,
  provider,
  REJECTED,
  report,
  result,
  state,
  lock,
  UNSPENT,
} from "../fixtures.ts"
import {
  memberAlone,
  ASK_MESSAGE,
  ASKS_PEERS,
  Bench,
  offlineEnded,
  KEYS,
  LOGGED_IN,
  resultOfB,
  MULTI,
  OWNER_ONLY,
  spendEffect,
  STRICT,
  typesOf,
  WALL,
  withoutType,
} from "./bench.ts"

const from = (peer: MemberId, message: PeerMessage): PlannerInput => ({
  type: "message",
  from: peer,
  message,
})

describe("a member that hears no leader and needs a pair", () => {
  test("a member without a leader asks its peers, and under multi-use refreshes when the token is about to end", () => {
    const bench = new Bench("b", MULTI, null)

    expect(bench.demand()).toEqual(ASKS_PEERS)
    expect(bench.planner.nextWakeAt).toBeLessThanOrEqual(1_500)
    bench.now = 540_000
    expect(bench.step({ type: "wake" })).toEqual([...ASKS_PEERS, spendEffect(1)])
    expect(bench.step({ type: "wake" })).toEqual([])
  })

  test("a member that is alone refreshes at once on a forced demand", () => {
    expect(memberAlone().demand(true)).toEqual([...ASKS_PEERS, spendEffect(1)])
  })

  test("a member that is alone and has no caller neither refreshes nor asks its peers", () => {
    expect(memberAlone().step({ type: "wake" })).toEqual([])
  })

  test.each([
    ["refused", { ...MULTI, refused: { cause: "invalid_grant", atMs: 1, suspects: ["c"] } }],
    ["missing", { ...MULTI, pair: null }],
  ])("a member that is alone does nothing if the current pair is %s", (_, of) => {
    const bench = memberAlone(of)

    expect(bench.demand(true)).toEqual([])
    expect(bench.step({ type: "consent" })).toEqual([])
  })

  test("a member that is alone sends a dead pair only if the user wants it to", () => {
    const dead = state(KEYS, provider({ type: "multi-use" }), LOGIN, lock(), report(4, REJECTED))
    const bench = memberAlone(dead)

    expect(bench.demand(true)).toEqual([])
    expect(bench.step({ type: "consent" })).toMatchObject([{ type: "spend-offline" }])
  })

  test("a member counts as alone four seconds after it lost its leader, however often it hears that there is none", () => {
    const bench = new Bench("b", MULTI, "a")
    bench.step({ type: "found-pairs", results: [resultOfB(2)] })
    bench.now = 10_000
    bench.step({ type: "leader", leader: null })
    expect(bench.planner.nextWakeAt).toBe(14_000)
    bench.now = 13_000
    bench.step({ type: "leader", leader: null })
    expect(bench.planner.nextWakeAt).toBe(14_000)

    bench.now = 14_000
    bench.step({ type: "wake" })
    expect(bench.planner.uncommittedPair?.generation).toBe(2)
  })

  test("a member that kept its leader through a sleep does not count as alone", () => {
    const bench = new Bench("b", MULTI, "a")
    bench.step({ type: "found-pairs", results: [resultOfB(2)] })
    bench.step({ type: "resumed" })
    bench.now = 4_000
    bench.step({ type: "wake" })

    expect(bench.planner.uncommittedPair).toBeNull()
  })

  test("a member without a leader sets no timer if no caller needs a token", () => {
    const bench = new Bench("b", MULTI, null)
    bench.step({ type: "wake" })

    expect(bench.planner.nextWakeAt).toBeNull()
  })

  test("an owner-only member without a leader asks its peers for a newer pair, and sends no demand", () => {
    expect(new Bench("d", OWNER_ONLY, null).demand()).toEqual(
      ["a", "b", "c"].map((to) => ({ type: "send", to, message: ASK_MESSAGE })),
    )
  })

  test("a member that is alone and whose client was rejected refreshes again on a forced demand", () => {
    const bench = memberAlone()
    bench.demand(true)
    const end = { type: "misconfigured", cause: "invalid_client" } as const
    bench.step({ type: "offline-ended", lineage: "1.1", end, result: null })
    bench.now = 100_000

    expect(withoutType(bench.demand(), "send")).toEqual([])
    expect(withoutType(bench.demand(true), "send")).toEqual([spendEffect(1)])
  })

  test("a member that is alone does not send a token that its journal shows as rejected", () => {
    const bench = memberAlone()
    bench.step({ type: "refused", lineage: "1.1", cause: "invalid_grant" })

    expect(bench.demand(true)).toEqual(ASKS_PEERS)
  })

  test("a member that is alone does not refresh under strict or with an unknown provider", () => {
    expect(memberAlone(STRICT).demand(true)).toEqual(ASKS_PEERS)
    expect(memberAlone(LOGGED_IN).demand(true)).toEqual(ASKS_PEERS)
  })

  test("a member that is alone refreshes once under strict if set to eager, and never if set to never", () => {
    const eager = memberAlone(STRICT, { fallback: "eager" })

    expect(eager.demand(true)).toEqual([...ASKS_PEERS, spendEffect(1, false)])
    expect(memberAlone(MULTI, { fallback: "never" }).demand(true)).toEqual(ASKS_PEERS)
  })

  test("a member without a leader asks its peers again at once after a sleep", () => {
    const bench = memberAlone(STRICT)
    bench.demand(true)

    expect(bench.step({ type: "resumed" })).toEqual(ASKS_PEERS)
  })

  test("a member with a leader does not ask its peers, even after a sleep", () => {
    const bench = new Bench("b", STRICT, "a")
    bench.demand()

    expect(bench.step({ type: "resumed" })).toEqual([])
  })

  test("a member that is alone reports why its last attempt failed, and when the next one may begin", () => {
    const bench = memberAlone()
    bench.demand(true)
    bench.step(offlineEnded(1))
    const at = { now: 4_000, wall: WALL + 4_000 }

    expect(bench.planner.trouble).toBe("TIMEOUT")
    const heldMs = bench.planner.heldUntil(at) ?? 0
    expect(heldMs).toBeGreaterThan(4_000)
    expect(heldMs).toBeLessThanOrEqual(5_000)
    bench.step({ type: "leader", leader: "a" })
    expect(bench.planner.trouble).toBeNull()
    expect(bench.planner.heldUntil(at)).toBeNull()
  })

  test("a member that is alone waits for the later of its own Retry-After and the log's", () => {
    const bench = memberAlone({
      ...MULTI,
      retry: { notBeforeMs: WALL + 9_000, delayMs: 9_000, cause: "http_429" },
    })
    const at = { now: 4_000, wall: WALL + 4_000 }
    const held = (notBeforeMs: number): number | null => {
      const end = { type: "retry-later", cause: "http_429", notBeforeMs, delayMs: 60_000 } as const
      bench.step({ type: "offline-ended", lineage: "1.1", end, result: null })
      return bench.planner.heldUntil(at)
    }

    expect(bench.planner.heldUntil(at)).toBe(9_000)
    expect(held(WALL + 8_000)).toBe(9_000)
    expect(held(WALL + 20_000)).toBe(20_000)
  })
})

describe("a pair that was received without a quorum", () => {
  test("a pair received without a quorum is used at once, and serves the callers", () => {
    const bench = memberAlone()
    bench.demand(true)

    expect(bench.step(offlineEnded(1, resultOfB(2)))).toEqual([])
    expect(bench.planner.uncommittedPair?.generation).toBe(2)
    expect(bench.planner.needsRefresh).toBe(false)
    // The next refresh uses the new pair's refresh token. The member doesn't ask its peers first,
    // because it has just done so.
    expect(bench.step({ type: "demand", epoch: 1, generation: 2, force: true })).toEqual([
      spendEffect(2),
    ])
  })

  test("pairs received without a quorum are proposed in order once a leader is heard, and stay in use meanwhile", () => {
    const bench = memberAlone()
    bench.step({ type: "found-pairs", results: [resultOfB(2), resultOfB(3)] })

    expect(bench.step({ type: "leader", leader: "a" })).toEqual([
      { type: "propose", key: "kept 1.2", entry: resultOfB(2) },
    ])
    expect(bench.planner.uncommittedPair?.generation).toBe(3)
    expect(bench.commit(resultOfB(2))).toEqual([
      { type: "propose", key: "kept 1.3", entry: resultOfB(3) },
    ])
    expect(bench.planner.uncommittedPair?.generation).toBe(3)
    bench.commit(resultOfB(3))
    expect(bench.planner.uncommittedPair).toBeNull()
  })

  test("a pair received without a quorum is not refreshed with a refresh lock before the log has it", () => {
    const bench = memberAlone()
    bench.step({ type: "found-pairs", results: [resultOfB(2)] })
    bench.step({ type: "demand", epoch: 1, generation: 2, force: true })

    expect(bench.step({ type: "leader", leader: "a" })).toEqual([
      { type: "propose", key: "kept 1.2", entry: resultOfB(2) },
    ])
    expect(bench.commit(resultOfB(2))).toEqual([
      { type: "propose", key: "take 1.2.-", entry: { ...lock("b", 2), atMs: WALL + bench.now } },
    ])
  })

  test("a pair received without a quorum stays in use although the log ignores another entry", () => {
    const bench = new Bench("b", MULTI)
    bench.step({ type: "found-pairs", results: [resultOfB(2)] })
    bench.commit(lock("b", 7))
    bench.step({ type: "proposal-ended", key: "kept 1.2", result: "refused" })
    bench.now = 300

    expect(typesOf(bench.step({ type: "wake" }))).toEqual(["propose"])
  })

  test("a pair received without a quorum is dropped when the log has another one, which is then refreshed", () => {
    const bench = memberAlone()
    bench.step({ type: "found-pairs", results: [resultOfB(2), resultOfB(3)] })
    bench.step({ type: "demand", epoch: 1, generation: 3, force: false })
    bench.step({ type: "leader", leader: "a" })

    expect(bench.commit(result(2, { lineage: "other", by: "c" }))).toEqual([
      { type: "propose", key: "take 1.2.-", entry: { ...lock("b", 2), atMs: WALL + bench.now } },
    ])
    expect(bench.planner.uncommittedPair).toBeNull()
  })

  test("a pair found in the journal after a start is used at once", () => {
    const bench = new Bench("b", MULTI, null)
    bench.step({ type: "found-pairs", results: [resultOfB(2)] })

    expect(bench.planner.uncommittedPair?.generation).toBe(2)
  })

  test("a pair that is found after a leader was lost is used only once its member is alone", () => {
    const bench = new Bench("b", MULTI, "a")
    bench.step({ type: "leader", leader: null })
    bench.step({ type: "found-pairs", results: [resultOfB(2)] })

    expect(bench.planner.uncommittedPair).toBeNull()
    expect(bench.planner.nextWakeAt).toBe(4_000)
    bench.now = 4_000
    bench.step({ type: "wake" })
    expect(bench.planner.uncommittedPair?.generation).toBe(2)
  })

  test("a pair received without a quorum restarts the refresh schedule", () => {
    const bench = memberAlone()
    bench.step({ type: "used" })
    const late = resultOfB(2)
    const issuedAtMs = WALL + 300_000
    bench.step({ type: "found-pairs", results: [{ ...late, pair: { ...late.pair, issuedAtMs } }] })

    expect(bench.planner.nextWakeAt).toBeGreaterThanOrEqual(300_000 + 360_000)
    expect(bench.planner.nextWakeAt).toBeLessThan(300_000 + 450_000)
  })
})

describe("between members without a leader", () => {
  const show: PeerMessage = { type: "show", result: result(2) as ResultEntry }

  test("a member without a leader that is asked by a peer shows a newer pair, and otherwise stays silent", () => {
    const newer = new Bench("a", state(KEYS, LOGIN, result(2)), null)

    expect(newer.step(from("b", ASK_MESSAGE))).toEqual([{ type: "send", to: "b", message: show }])
    expect(new Bench("a", LOGGED_IN, null).step(from("b", ASK_MESSAGE))).toEqual([])
  })

  test("a pair shown by a peer serves the callers", () => {
    const bench = memberAlone(STRICT)
    bench.demand(true)

    expect(bench.step(from("a", show))).toEqual([])
    expect(bench.planner.uncommittedPair?.generation).toBe(2)
    expect(bench.planner.needsRefresh).toBe(false)
  })

  test("a member that needs the successor of a shown pair looks for a leader", () => {
    const bench = memberAlone(STRICT)
    bench.step(from("a", show))
    expect(bench.planner.needsLeader).toBe(false)

    bench.step({ type: "demand", epoch: 1, generation: 2, force: true })
    expect(bench.planner.needsLeader).toBe(true)
  })

  test("a pair shown by a peer is ignored while a leader is heard", () => {
    const bench = new Bench("b", STRICT, "c")
    bench.step(from("a", show))
    bench.step({ type: "leader", leader: null })
    bench.now = 4_000
    bench.step({ type: "wake" })

    expect(bench.planner.uncommittedPair).toBeNull()
  })

  // The pair from the peer once stayed the newest one, so its refresh token was sent again and
  // again.
  test("a pair refreshed from a shown one is used, and the shown one is not sent again", () => {
    const bench = memberAlone()
    bench.step(from("a", show))
    bench.step({ type: "demand", epoch: 1, generation: 2, force: true })

    expect(typesOf(bench.step(offlineEnded(2, resultOfB(3))))).toEqual([])
    expect(bench.planner.uncommittedPair?.generation).toBe(3)
    expect(bench.planner.needsRefresh).toBe(false)
  })
})

test("another member's open refresh lock is looked at again when it may be replaced", () => {
  const bench = new Bench("b", MULTI)
  bench.commit(lock("c"))
  bench.demand()

  expect(bench.planner.nextWakeAt).toBe(15_000)
  bench.now = 15_000
  expect(bench.step({ type: "wake" })).toMatchObject([
    { type: "propose", entry: { holder: "b", replaces: bench.open, consent: false } },
  ])
})

test("a restored snapshot restarts the waiting times of its refresh locks and demands", () => {
  const bench = new Bench("b", MULTI)
  bench.demand()
  bench.now = 60_000
  bench.step({
    type: "restored",
    state: state(KEYS, provider({ type: "multi-use" }), LOGIN, lock("c")),
  })

  expect(bench.planner.needsRefresh).toBe(true)
  expect(bench.planner.nextWakeAt).toBe(75_000)
  bench.step({ type: "restored", state: { ...MULTI, epoch: 2, pair: pair(1, { epoch: 2 }) } })
  expect(bench.planner.needsRefresh).toBe(false)
})

test("a failure of another member delays the next attempt, and keeps the demand", () => {
  const bench = new Bench("b", MULTI)
  bench.demand()
  bench.commit(lock("c"))
  bench.commit(report(bench.open, UNSPENT, "c"))

  expect(bench.planner.needsRefresh).toBe(true)
  expect(bench.planner.heldUntil({ now: 0, wall: WALL })).toBeGreaterThan(0)
})
