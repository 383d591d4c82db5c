// Checklist C (test/core/raft/checklist.md): which entries a follower accepts, which ones it
// rejects with a hint, and how far it commits.
import { describe, expect, test } from "vitest"
import { ackOf, appendOf, Bench, entry, log, refusalOf } from "../../helpers/raft/lab.ts"

describe("the follower", () => {
  test.for([
    { commit: 9, entries: [entry(2, 2)], becomes: 2 },
    { commit: 2, entries: [], becomes: 1 },
    { commit: 1, entries: [entry(2, 2)], becomes: 1 },
    { commit: 0, entries: [entry(2, 2)], becomes: 0 },
  ])(
    "a follower commits no further than an append proves: $commit becomes $becomes",
    ({ commit, entries, becomes }) => {
      // The third entry comes from a former leader, and the message doesn't confirm it.
      const bench = new Bench({ terms: [1, 2, 2], term: 3 })

      bench.receive("b", appendOf(3, { prevIndex: 1, prevTerm: 1, entries, commit }))

      expect(bench.status.commit).toBe(becomes)
      expect(bench.terms).toEqual([1, 2, 2])
    },
  )

  test("a follower never lowers its commit index", () => {
    const bench = new Bench({ terms: [1, 1], term: 1 })
    bench.receive("b", appendOf(1, { prevIndex: 2, prevTerm: 1, commit: 2 }))

    bench.receive("b", appendOf(1, { prevIndex: 2, prevTerm: 1, commit: 1 }))

    expect(bench.status.commit).toBe(2)
  })

  // etcd TestLogReplicationWithReorderedMessage, raft-rs test_raw_node_overwrite_entries.
  test("a follower keeps entries that a late, shorter append does not name", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1, { entries: log([1, 1, 1]) }))

    const answers = bench.receive("b", appendOf(1, { entries: log([1]) }))

    expect(answers).toEqual([ackOf(1, 1)])
    expect(bench.terms).toEqual([1, 1, 1])
  })

  test("a follower keeps a tail of an older term until an entry conflicts with it", () => {
    const bench = new Bench({ terms: [1, 2, 2], term: 3 })

    bench.receive("b", appendOf(3, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 2)] }))
    const kept = bench.terms
    bench.receive("b", appendOf(3, { prevIndex: 2, prevTerm: 2, entries: [entry(3, 3)] }))

    expect(kept).toEqual([1, 2, 2])
    expect(bench.terms).toEqual([1, 2, 3])
  })

  test("a follower answers an append from before its commit index with that index", () => {
    const bench = new Bench({ terms: [1, 1, 1], term: 1 })
    bench.receive("b", appendOf(1, { prevIndex: 3, prevTerm: 1, commit: 2 }))

    const answers = bench.receive("b", appendOf(1))

    expect(answers).toEqual([ackOf(1, 2)])
  })

  test("a follower takes entries and commit index from an append that starts before its commit index", () => {
    const bench = new Bench({ terms: [1], term: 1 })
    bench.receive("b", appendOf(1, { prevIndex: 1, prevTerm: 1, commit: 1 }))

    const answers = bench.receive("b", appendOf(1, { entries: log([1, 1, 1]), commit: 3 }))

    expect(answers).toEqual([ackOf(1, 3)])
    expect(bench.status).toMatchObject({ commit: 3, lastIndex: 3 })
  })

  test("a follower survives an append that contradicts committed entries and agrees after them", () => {
    const bench = new Bench({ terms: [1, 2], term: 3 })
    bench.receive("b", appendOf(3, { prevIndex: 2, prevTerm: 2, commit: 2 }))

    const answers = bench.receive("b", appendOf(3, { entries: log([2, 2, 3]) }))

    expect(answers).toEqual([ackOf(3, 3)])
    expect(bench.terms).toEqual([1, 2, 3])
  })

  test("a follower rejects an append that contradicts committed entries", () => {
    const bench = new Bench({ terms: [1, 1], term: 3 })
    bench.receive("b", appendOf(3, { prevIndex: 2, prevTerm: 1, commit: 2 }))

    const answers = bench.receive("b", appendOf(3, { entries: log([2, 2, 2]), commit: 3 }))

    expect(answers).toEqual([refusalOf(3, 0, 2, 1)])
    expect(bench.terms).toEqual([1, 1])
  })

  test("a follower's rejection skips the whole term that conflicts", () => {
    const bench = new Bench({ terms: [1, 1, 3, 3, 3, 3], term: 4 })

    const answers = bench.receive("b", appendOf(5, { prevIndex: 6, prevTerm: 2 }))

    expect(answers).toEqual([refusalOf(5, 6, 2, 1)])
  })

  test("a follower whose log is too short hints at its end", () => {
    const bench = new Bench({ terms: [1, 1], term: 4 })

    const answers = bench.receive("b", appendOf(5, { prevIndex: 9, prevTerm: 4 }))

    expect(answers).toEqual([refusalOf(5, 9, 2, 1)])
  })
})
