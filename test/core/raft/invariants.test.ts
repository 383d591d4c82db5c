// A checker that never fails proves nothing, so each test here violates one of its rules.
import { describe, expect, test } from "vitest"
import { printEntry } from "../../../cluster/simulate/story/raft-invariants.ts"
import { genesis } from "../../../src/core/raft/durability.ts"
import type { Entry, PersistedState, RaftStatus } from "../../../src/core/raft/types.ts"
import { disk, checkedLeader, nodeView, checkedWorld } from "../../helpers/raft/checked.ts"
import {
  ackOf,
  configEntry,
  entry,
  grantOf,
  log,
  members,
  NO_DATA,
  snapshotAt,
  voteOf,
} from "../../helpers/raft/lab.ts"

describe("the Raft checker: the five properties", () => {
  test("election safety: one leader per term, also over a restart", () => {
    const { checker, memory } = checkedLeader()

    expect(() => checker.observe({ ...nodeView("a", "leader", memory), run: 2 })).toThrow(
      /election safety/,
    )
  })

  test("election safety: a node without a majority of saved votes must not lead", () => {
    const { checker } = checkedWorld()

    expect(() => checker.observe(nodeView("c", "leader", disk(1, [])))).toThrow(
      /with the votes of {2}only/,
    )
  })

  test("election safety: a lone voter's own saved vote is a majority", () => {
    const memory = { ...genesis(members("a"), NO_DATA), hard: { term: 1, votedFor: "a" } }
    const { checker } = checkedWorld("a", { a: memory })

    expect(() => checker.observe(nodeView("a", "leader", memory))).not.toThrow()
  })

  test("leader append-only: a leader must keep all of its entries", () => {
    const cut = checkedLeader(log([1, 1]))
    const exchanged = checkedLeader(log([1, 1]))

    const shorter = nodeView("a", "leader", disk(1, log([1]), "a"))
    const [first = entry(1, 1)] = exchanged.memory.entries
    const other = nodeView("a", "leader", disk(1, [first, entry(2, 1)], "a"))

    expect(() => cut.checker.observe(shorter)).toThrow(/append-only/)
    expect(() => exchanged.checker.observe(other)).toThrow(/append-only/)
  })

  test("log matching: entries of one index and term must be equal, with equal predecessors", () => {
    const { checker } = checkedLeader([entry(1, 1)])
    const other: Entry = { type: "noop", index: 1, term: 1 }

    expect(() => checker.observe(nodeView("b", "follower", disk(1, [other])))).toThrow(
      /log matching/,
    )
    checker.observe(nodeView("b", "follower", disk(3, [entry(1, 1), entry(2, 3)])))
    const path = disk(3, [entry(1, 2), entry(2, 3)])
    expect(() => checker.observe(nodeView("c", "follower", path))).toThrow(/log matching/)
  })

  test("leader completeness: a later leader must have what was committed", () => {
    const { checker, disks, memory } = checkedLeader()
    disks.set("b", disk(1, log([1]), "a"))
    checker.observe(nodeView("a", "leader", memory, { commit: 1 }))
    disks.set("c", disk(2, [], "c"))
    disks.set("b", disk(2, [], "c"))
    checker.released("c", "b", voteOf(2))
    checker.released("b", "c", grantOf(2))

    const forgetful = nodeView("c", "leader", disk(2, [], "c"))

    expect(() => checker.observe(forgetful)).toThrow(/leader completeness/)
  })

  test("state machine safety: all nodes must apply the same entries", () => {
    const { checker, disks, memory } = checkedLeader()
    disks.set("b", disk(1, log([1]), "a"))
    checker.observe(nodeView("a", "leader", memory, { commit: 1 }))

    checker.applied("a", entry(1, 1))

    expect(checker.committed(1)).toBe("1/1 1/1")
    expect(() => checker.applied("b", entry(1, 2))).toThrow(/state machine safety/)
    expect(() => checker.applied("c", entry(1, 1))).toThrow(/before saving it/)
    expect(() => checker.applied("a", entry(2, 1))).toThrow(/a applies 2.1 .*, not undefined/)
  })
})

describe("the Raft checker: the rules behind the properties", () => {
  test("the Raft checker demands that a majority's disks back a commit index, in the leader's own term", () => {
    const few = checkedLeader()
    const old = checkedLeader([entry(1, 0)])

    expect(() => few.checker.observe(nodeView("a", "leader", few.memory, { commit: 1 }))).toThrow(
      /held by a only/,
    )
    expect(() => old.checker.observe(nodeView("a", "leader", old.memory, { commit: 1 }))).toThrow(
      /by counting/,
    )
  })

  test("the Raft checker demands that a commit index stays within the log and contradicts no other", () => {
    const { checker } = checkedWorld()
    checker.observe(nodeView("a", "follower", disk(2, log([1])), { commit: 1 }))

    expect(() => checker.observe(nodeView("b", "follower", disk(1, []), { commit: 1 }))).toThrow(
      /beyond its log/,
    )
    expect(() =>
      checker.observe(nodeView("b", "follower", disk(2, log([2])), { commit: 1 })),
    ).toThrow(/another/)
  })

  test("the Raft checker demands that a node votes once per term, and saves the vote first", () => {
    const { checker, disks } = checkedWorld("abc", { b: disk(1, [], "a") })
    checker.released("b", "a", grantOf(1))

    expect(() => checker.released("b", "c", grantOf(1))).toThrow(/votes for a and c/)
    expect(() => checker.released("c", "a", grantOf(1))).toThrow(/before saving it/)
    disks.set("c", disk(1, []))
    expect(() => checker.released("c", "a", grantOf(1))).toThrow(/votes before saving/)
  })

  test("the Raft checker demands that a granted pre-vote names a term that has not begun", () => {
    const { checker } = checkedWorld()

    expect(() => checker.released("a", "b", voteOf(1, { pre: true }))).not.toThrow()
    expect(() => checker.released("a", "b", grantOf(1, { pre: true }))).not.toThrow()
    expect(() => checker.released("a", "b", voteOf(2, { pre: true }))).toThrow(/before saving/)
  })

  test("the Raft checker demands that an acknowledgement is saved first, and kept within the term", () => {
    const { checker } = checkedWorld("abc", { a: disk(1, log([1])) })

    expect(() => checker.released("a", "b", ackOf(1, 2))).toThrow(/has not saved/)
    checker.released("a", "b", ackOf(1, 1))
    checker.released("a", "b", ackOf(1, 0))
    expect(() => checker.observe(nodeView("a", "follower", disk(1, [])))).toThrow(
      /had acknowledged/,
    )
    expect(() => checker.observe(nodeView("a", "follower", disk(2, [])))).not.toThrow()
  })

  test("the Raft checker demands that term, commit index and applied index never fall within a run", () => {
    const memory = disk(2, log([1, 1]))
    const { checker } = checkedWorld("abc", { a: memory })
    checker.observe(nodeView("a", "follower", memory, { commit: 2, applied: 1 }))

    const fall = (more: Partial<RaftStatus>): void =>
      checker.observe(nodeView("a", "follower", memory, { commit: 2, applied: 1, ...more }))
    expect(() => fall({ term: 1 })).toThrow(/term of a falls/)
    expect(() => fall({ commit: 1 })).toThrow(/commit index of a falls/)
    expect(() => fall({ applied: 0 })).toThrow(/unapplies/)
    expect(() => fall({ applied: 3 })).toThrow(/applies the uncommitted/)
  })

  test("the Raft checker demands that a node's messages match the log that it wrote", () => {
    const { checker } = checkedWorld()
    const memory = disk(1, log([1]))

    expect(() => checker.observe(nodeView("a", "follower", memory, { lastIndex: 2 }))).toThrow(
      /another log/,
    )
    expect(() => checker.observe(nodeView("a", "follower", memory, { snapshotIndex: 1 }))).toThrow(
      /another snapshot/,
    )
    expect(() =>
      checker.observe(nodeView("a", "follower", memory, { config: members("ab") })),
    ).toThrow(/another configuration/)
  })

  test.for([
    ["before a commit in its term", log([1]), [configEntry(2, 1, "ab")], 0, /before it committed/],
    [
      "twice at once",
      log([1]),
      [configEntry(2, 1, "ab"), configEntry(3, 1, "a")],
      1,
      /uncommitted configuration/,
    ],
    [
      "while its last change is not committed",
      [entry(1, 1), configEntry(2, 1, "abc+d")],
      [configEntry(3, 1, "abc+de")],
      1,
      /uncommitted configuration/,
    ],
    ["by two voters", log([1]), [configEntry(2, 1, "abcde")], 1, /too many voters/],
    ["by one voter for another", log([1]), [configEntry(2, 1, "abd")], 1, /too many voters/],
  ] as const)(
    "the Raft checker notices a leader that changes members %s",
    ([, before, added, commit, message]) => {
      const { checker, disks, memory } = checkedLeader(before)
      disks.set("b", disk(1, before, "a"))
      checker.observe(nodeView("a", "leader", memory, { commit }))

      const after = nodeView("a", "leader", disk(1, [...memory.entries, ...added], "a"), { commit })

      expect(() => checker.observe(after)).toThrow(message)
    },
  )
})

describe("the Raft checker: messages", () => {
  test("the Raft checker demands that a rejected pre-vote and a vote request name a saved term", () => {
    const { checker } = checkedWorld()
    const refused = grantOf(1, { pre: true, granted: false })

    expect(() => checker.released("a", "b", refused)).toThrow(/speaks of term 1 before saving/)
    expect(() => checker.released("a", "b", voteOf(1))).toThrow(/speaks of term 1 before saving/)
  })

  test("the Raft checker counts campaigning as a vote for oneself", () => {
    const { checker, disks } = checkedWorld("abc", { b: disk(1, [], "a") })
    checker.released("b", "a", grantOf(1))
    disks.set("b", disk(1, [], "b"))

    expect(() => checker.released("b", "c", voteOf(1))).toThrow(/b votes for a and b in term 1/)
  })

  test("the Raft checker notices a vote that the disk has for another candidate", () => {
    const { checker } = checkedWorld("abc", { b: disk(1, [], "c") })

    expect(() => checker.released("b", "a", grantOf(1))).toThrow(/b votes before saving it/)
  })

  test("the Raft checker demands that the highest acknowledged entry of a term stays", () => {
    const { checker } = checkedWorld("abc", { a: disk(2, log([1, 1])) })
    checker.released("a", "b", ackOf(2, 2))
    checker.released("a", "b", ackOf(2, 1))

    expect(() => checker.observe(nodeView("a", "follower", disk(2, log([1]))))).toThrow(
      /acknowledged/,
    )
  })

  test.for<readonly [Entry, string]>([
    [{ type: "noop", index: 3, term: 2 }, "3/2 noop"],
    [configEntry(4, 2, "ab+c"), "4/2 a,b|c"],
    [{ type: "app", index: 5, term: 2, id: "x", data: NO_DATA }, "5/2 x"],
  ])("the Raft checker prints the entry %j as %s", ([one, line]) => {
    expect(printEntry(one)).toBe(line)
  })
})

describe("the Raft checker: what makes a leader", () => {
  test("the Raft checker does not count the votes of learners", () => {
    const config = "abc+d"
    const memory = { ...genesis(members(config), NO_DATA), hard: { term: 1, votedFor: "a" } }
    const { checker } = checkedWorld(config, { a: memory, d: { ...memory } })
    checker.released("a", "b", voteOf(1))
    checker.released("d", "a", grantOf(1))

    expect(() => checker.observe(nodeView("a", "leader", memory))).toThrow(
      /with the votes of a only/,
    )
  })

  test.for<readonly [string, PersistedState]>([
    ["for somebody else", disk(1, [], "b")],
    ["in an older term", disk(0, [], "a")],
    ["nowhere", disk(1, [])],
  ])("the Raft checker does not count a leader's own vote that its disk has %s", ([, saved]) => {
    const alone = genesis(members("a"), NO_DATA)
    const { checker } = checkedWorld("a", { a: saved })

    expect(() =>
      checker.observe(nodeView("a", "leader", { ...alone, hard: { term: 1, votedFor: "a" } })),
    ).toThrow(/with the votes of {2}only/)
  })

  test("the Raft checker does not count a learner's copy of an entry", () => {
    const config = "abc+d"
    const saved = {
      ...disk(1, log([1]), "a"),
      snapshot: genesis(members(config), NO_DATA).snapshot,
    }
    const { checker } = checkedWorld(config, { a: saved, b: { ...saved, entries: [] }, d: saved })
    checker.released("a", "b", voteOf(1))
    checker.released("b", "a", grantOf(1))
    checker.observe(nodeView("a", "leader", saved))

    expect(() => checker.observe(nodeView("a", "leader", saved, { commit: 1 }))).toThrow(
      /a commits 1 held by a only/,
    )
  })

  test("the Raft checker does not count an entry of another term at the same index", () => {
    const { checker, disks, memory } = checkedLeader()
    disks.set("b", disk(1, log([0]), "a"))

    expect(() => checker.observe(nodeView("a", "leader", memory, { commit: 1 }))).toThrow(
      /by a only/,
    )
  })
})

test("log matching: the preceding entry may be covered by a snapshot", () => {
  const { checker } = checkedWorld()
  const behind = (term: number): PersistedState => ({
    ...disk(3, [entry(2, 3)]),
    snapshot: snapshotAt(1, term),
  })
  checker.observe(nodeView("a", "follower", behind(1), { commit: 1 }))

  expect(() => checker.observe(nodeView("b", "follower", behind(2), { commit: 1 }))).toThrow(
    /log matching: b has/,
  )
})

test("the Raft checker knows a committed entry behind a snapshot by its index only", () => {
  const { checker } = checkedWorld()
  const memory = { ...disk(2, log([1, 1, 2], 2)), snapshot: snapshotAt(2, 1) }
  checker.observe(nodeView("a", "follower", memory, { commit: 3 }))

  checker.observe(nodeView("a", "follower", memory, { commit: 4 }))

  const known = [2, 3, 4, 5].map((index) => checker.committed(index))
  expect(known).toEqual([undefined, "3/1 3/1", "4/1 4/1", undefined])
})

test("the Raft checker demands that a snapshot holds committed entries only", () => {
  const { checker } = checkedWorld()
  const memory = { ...disk(3, log([1], 2)), snapshot: snapshotAt(2, 1) }

  expect(() => checker.observe(nodeView("a", "follower", memory, { commit: 1 }))).toThrow(
    /a has a snapshot of the uncommitted/,
  )
})
