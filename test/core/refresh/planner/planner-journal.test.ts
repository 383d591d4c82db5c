// How a member uses what its journal and its log contain after a restart: token pairs, old doubts,
// and entries without effect.

import { describe, expect, test } from "vitest"

import type { LogEntry, ReportEntry, ResultEntry } from "../../../../src/core/refresh/types.ts"
import { DOUBT, LOGIN, pair, provider, report, result, state, lock } from "../fixtures.ts"
import { Bench, KEYS, LOGGED_IN, typesOf } from "./bench.ts"

describe("a pair found in the journal", () => {
  const kept = result(2, { by: "b" }) as ResultEntry

  test("a pair from the journal is proposed before anything else", () => {
    const bench = new Bench("b", LOGGED_IN)

    expect(bench.step({ type: "found-pairs", results: [kept] })).toEqual([
      { type: "propose", key: "kept 1.2", entry: kept },
    ])
  })

  test("a member with a pair in its journal does not send the refresh token before it", () => {
    const bench = new Bench("a", LOGGED_IN, null)
    bench.step({ type: "found-pairs", results: [kept] })
    bench.demand(true)

    const effects = bench.step({ type: "leader", leader: "a" })

    expect(effects).toEqual([{ type: "propose", key: "kept 1.2", entry: kept }])
  })

  test("a pair that the log already has leaves nothing to commit", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.step({ type: "found-pairs", results: [kept] })
    expect(bench.planner.hasUncommittedResult).toBe(true)

    bench.commit(kept)
    bench.step({ type: "found-pairs", results: [kept] })

    expect(bench.planner.hasUncommittedResult).toBe(false)
  })

  // The caller got that pair from an earlier primary process, which had no leader.
  test("a demand that names the pair from the journal is kept until the log has that pair", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.step({ type: "found-pairs", results: [kept] })
    bench.step({ type: "demand", epoch: 1, generation: 2, force: true })
    expect(bench.planner.need).toBeNull()

    bench.commit(kept)

    expect(bench.planner.need).toMatchObject({ generation: 2, force: true })
  })

  test("a demand that came early causes no refresh if the log has gone past it", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.step({ type: "demand", epoch: 1, generation: 2, force: false })

    bench.step({ type: "restored", state: state(KEYS, LOGIN, result(2), result(3)) })

    expect(bench.planner.need).toBeNull()
  })

  // A pair that was encrypted again after a member's removal has the same refresh token as the pair
  // before it. The server would receive that token twice.
  test("a member with a pair in its journal does not send the refresh token before it, even with an earlier refresh lock", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.step({ type: "found-pairs", results: [kept] })

    expect(bench.commit(lock("b"), true)).toEqual([])
    bench.commit(kept)
    expect(typesOf(bench.commit(lock("b", 2), true))).toEqual(["spend"])
  })

  // Found by the model: a member proposed a result again and again although the log rejected it.
  // And while an older log was being replayed, it dropped a pair of a later login.
  test("a pair from the journal that the log rejects is not proposed again", () => {
    const named = state(KEYS, { type: "login", pair: pair(1, { subject: "ada" }) })
    const bench = new Bench("b", named)
    const foreign = result(2, { by: "b", subject: "eve" }) as ResultEntry
    bench.step({ type: "found-pairs", results: [foreign] })

    bench.commit(foreign, true)
    bench.step({ type: "proposal-ended", key: "kept 1.2", result: "committed" })
    bench.now = 5_000

    expect(bench.step({ type: "wake" })).toEqual([])
  })

  test("a pair from the journal that belongs to a later login waits while an older log is replayed", () => {
    const bench = new Bench("b", LOGGED_IN)
    const later = result(2, { by: "b", epoch: 2, lineage: "2.2", parent: "2.1" }) as ResultEntry
    bench.step({ type: "found-pairs", results: [later] })
    bench.commit(result(2))

    const effects = bench.commit({ type: "login", pair: pair(1, { epoch: 2 }) })

    expect(effects).toEqual([{ type: "propose", key: "kept 2.2", entry: later }])
  })

  test("a pair that is found twice in the journal is proposed once", () => {
    const bench = new Bench("b", LOGGED_IN)
    bench.step({ type: "found-pairs", results: [kept, { ...kept, signature: new Uint8Array(2) }] })
    bench.commit(kept)

    expect(bench.step({ type: "wake" })).toEqual([])
  })

  test("a pair from the journal that the log already has is dropped", () => {
    const bench = new Bench("b", LOGGED_IN, null)
    bench.step({ type: "found-pairs", results: [kept] })
    bench.commit(result(2))

    expect(bench.step({ type: "leader", leader: "a" })).toEqual([])
  })
})

test("an entry that was committed without effect is proposed again after a second", () => {
  const bench = new Bench("a", LOGGED_IN)
  bench.demand()

  expect(bench.step({ type: "proposal-ended", key: "take 1.1.-", result: "committed" })).toEqual([])
  bench.now = 999
  expect(bench.step({ type: "wake" })).toEqual([])
  bench.now = 1_000
  expect(typesOf(bench.step({ type: "wake" }))).toEqual(["propose"])
})

// Found by the model in 13 steps: a disk that was restored from a backup contains a doubt that the
// log has ended since. If the member then sends the old refresh token again, the server may end the
// login.
test("an old doubt is not acted on before the restarted member has heard its cluster", () => {
  const strict: LogEntry = provider({ type: "confirm" })
  const bench = new Bench("b", state(KEYS, strict, LOGIN, lock("b"), report(4, DOUBT, "b")), null)
  bench.step({ type: "wake" })
  bench.step({ type: "outcome", lock: 4, entry: report(4, DOUBT, "b") as ReportEntry })
  bench.step({ type: "used" })
  bench.now = 60_000

  expect(bench.step({ type: "wake" })).toEqual([])
  expect(typesOf(bench.step({ type: "leader", leader: "a" }))).toEqual([])
  expect(typesOf(bench.step({ type: "caught-up" }))).toEqual(["spend"])
})

test("an old doubt is not acted on after a sleep before the log was heard again", () => {
  const confirm: LogEntry = provider({ type: "confirm" })
  const bench = new Bench("b", state(KEYS, confirm, LOGIN, lock("b"), report(4, DOUBT, "b")))
  bench.step({ type: "caught-up" })
  bench.step({ type: "outcome", lock: 4, entry: report(4, DOUBT, "b") as ReportEntry })
  bench.now = 60_000

  expect(bench.step({ type: "resumed" })).toEqual([])
  expect(bench.step({ type: "used" })).toEqual([])
  expect(bench.step({ type: "wake" })).toEqual([])
  expect(typesOf(bench.step({ type: "caught-up" }))).toEqual(["spend"])
})
