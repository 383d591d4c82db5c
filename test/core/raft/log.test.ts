// The log in memory: what it contains, what can be read from it, and which calls it rejects.
// Checklist 8, 24, 39, 47.
import { describe, expect, test } from "vitest"
import { InvariantError } from "../../../src/core/base/assert.ts"
import { RaftLog } from "../../../src/core/raft/log.ts"
import { configEntry, entry, log, members, snapshotAt } from "../../helpers/raft/lab.ts"

/** A log with a snapshot up to index 3 (term 2), followed by the entries 4 to 6. */
function behindSnapshot(): RaftLog {
  return new RaftLog(snapshotAt(3, 2), log([2, 3, 3], 3))
}

describe("§5.3 a log", () => {
  test("a log knows the terms of its entries and of its snapshot, and no others", () => {
    const mine = behindSnapshot()

    const terms = [2, 3, 4, 5, 6, 7].map((index) => mine.termAt(index))

    expect(terms).toEqual([null, 2, 2, 3, 3, null])
  })

  test("a log returns the entries from one index to another, both included", () => {
    const mine = behindSnapshot()

    const slices = [mine.slice(4, 6), mine.slice(5, 5), mine.slice(4, 3)]

    expect(slices).toEqual([log([2, 3, 3], 3), [entry(5, 3)], []])
  })

  test("a log fills a message up to its limit, counting 64 bytes per entry, and exceeds it only for the first", () => {
    const mine = new RaftLog(snapshotAt(0, 0), [
      { ...entry(1, 1), data: new Uint8Array(36) } as never,
      configEntry(2, 1, "abcd"),
      entry(3, 1),
    ])

    const counts = [0, 99, 163, 164, 227, 228].map((max) => mine.batch(1, max).length)

    expect(counts).toEqual([1, 1, 1, 2, 2, 3])
    expect(mine.batch(4, 1000)).toEqual([])
  })

  test("a log finds where it may agree with a follower from the hint of a rejection", () => {
    const mine = behindSnapshot()

    const agreed = [
      mine.agreeableUpTo(6, 3),
      mine.agreeableUpTo(6, 2),
      mine.agreeableUpTo(5, 9),
      mine.agreeableUpTo(9, 9),
      // The log doesn't know the terms of the entries before its snapshot, so it returns the
      // snapshot's index.
      mine.agreeableUpTo(6, 1),
      mine.agreeableUpTo(1, 0),
    ]

    expect(agreed).toEqual([6, 4, 5, 6, 3, 1])
  })
})

describe("§7 behind a snapshot a log", () => {
  test("a log can be compacted again, and keeps the later entries", () => {
    const mine = behindSnapshot()

    mine.compact(snapshotAt(5, 3))

    expect([mine.lastIndex, mine.termAt(4), mine.slice(6, 6)]).toEqual([6, null, [entry(6, 3)]])
  })

  test("a log behind a snapshot is truncated at the given index", () => {
    const mine = behindSnapshot()

    mine.truncate(5)

    expect([mine.lastIndex, mine.lastTerm]).toEqual([4, 2])
  })
})

describe("the requests that a log rejects", () => {
  test.for<readonly [string, (mine: RaftLog) => unknown, RegExp]>([
    ["for an entry that was compacted away", (mine) => mine.slice(3, 4), /slice outside/],
    ["for an entry beyond its end", (mine) => mine.slice(4, 7), /slice outside/],
    ["to send what was compacted away", (mine) => mine.batch(3, 1), /batch before/],
    ["to cut into its snapshot", (mine) => mine.truncate(3), /into the snapshot/],
    ["to compact what it does not hold", (mine) => mine.compact(snapshotAt(5, 2)), /not describe/],
    ["to leave a hole", (mine) => mine.append([entry(8, 3)]), /gap/],
    ["to let its terms fall", (mine) => mine.append([entry(7, 2)]), /terms decrease/],
    ["to take a configuration without voters", (m) => m.append([configEntry(7, 3, "")]), /malf/],
  ])("a log rejects a request %s", ([, ask, problem]) => {
    expect(() => ask(behindSnapshot())).toThrow(InvariantError)
    expect(() => ask(behindSnapshot())).toThrow(problem)
  })
})

describe("§7 and dissertation §4.1: the configuration of a log", () => {
  test("a log's configuration is its newest one, wherever the log is truncated or compacted", () => {
    const mine = new RaftLog(snapshotAt(1, 1, "ab"), [
      configEntry(2, 1, "abc"),
      entry(3, 1),
      configEntry(4, 1, "abcd"),
    ])

    const before = [1, 2, 3, 4, 9].map((index) => mine.configAt(index))
    mine.compact({ ...snapshotAt(3, 1, "abc") })
    const compacted = [mine.config, mine.configIndex, mine.configAt(3)]
    mine.truncate(4)
    const cut = [mine.config, mine.configIndex]

    expect(before).toEqual(["ab", "abc", "abc", "abcd", "abcd"].map(members))
    expect(compacted).toEqual([members("abcd"), 4, members("abc")])
    expect(cut).toEqual([members("abc"), 3])
  })

  test("a joining node's log may begin with any configuration", () => {
    const joiner = new RaftLog(snapshotAt(0, 0, ""), [configEntry(1, 1, "abc")])

    expect(joiner.hasLegalSteps()).toBe(true)
  })

  test("a log's configuration is the snapshot's once a leader's snapshot replaced the log", () => {
    const mine = new RaftLog(snapshotAt(9, 2, "xyz"), [])

    expect([mine.config, mine.configIndex, mine.lastIndex]).toEqual([members("xyz"), 9, 9])
  })
})
