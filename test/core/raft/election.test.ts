// Checklist B and D (test/core/raft/checklist.md): the pre-vote, the loyalty to a living leader,
// the check for a quorum, and how these three rules affect each other.
import { describe, expect, test } from "vitest"
import { TERM_MAX } from "../../../src/core/raft/sanity.ts"
import {
  appendOf,
  Bench,
  configEntry,
  ELECTION_MS,
  entry,
  grantOf,
  Lab,
  log,
  voteOf,
} from "../../helpers/raft/lab.ts"

const PRE = { pre: true }

describe("who may campaign, who may vote", () => {
  test("a learner, an unknown peer and a joining node without a configuration never campaign", () => {
    for (const config of ["bc+a", "bc", ""]) {
      const bench = new Bench({ config })

      const first = bench.step({ type: "wake" })
      bench.wake(99_999)

      expect(first.nextWakeAt).toBeNull()
      expect(bench.sent).toEqual([])
      expect(bench.status.role).toBe("follower")
    }
  })

  test("a learner votes when asked, even for a candidate that it does not know", () => {
    const learner = new Bench({ config: "bc+a" })

    const answers = learner.receive("z", voteOf(1))

    expect(answers).toEqual([grantOf(1)])
  })

  test("a node at the highest possible term does not campaign, and ignores anything higher", () => {
    const bench = new Bench({ term: TERM_MAX })

    bench.timeOut()
    const answers = bench.receive("b", voteOf(TERM_MAX + 1, { lastIndex: 9, lastTerm: 9 }))

    expect(bench.status).toMatchObject({ role: "follower", term: TERM_MAX })
    expect(bench.nextWakeAt).toBeNull()
    expect(answers).toEqual([])
  })

  // Dissertation §4.2.2: the member that is being removed may have the newest log.
  test("a voter whose removal is not committed may still be elected, by the others' votes", () => {
    const bench = new Bench({ id: "a", entries: [configEntry(1, 1, "bc")], config: "abc" })
    bench.campaign()
    expect(bench.status).toMatchObject({ role: "candidate", term: 2 })

    bench.receive("b", grantOf(2))
    const half = bench.status.role
    bench.receive("c", grantOf(2))

    expect(half).toBe("candidate")
    expect(bench.status.role).toBe("leader")
  })

  test("a node whose removal is committed does not campaign", () => {
    const bench = new Bench({ id: "a", entries: [configEntry(1, 1, "bc")], config: "abc" })
    bench.receive("b", appendOf(1, { prevIndex: 1, prevTerm: 1, commit: 1 }))

    bench.wake(99_999)

    expect(bench.status.role).toBe("follower")
    expect(bench.nextWakeAt).toBeNull()
  })
})

describe("loyalty to a living leader", () => {
  test.for([true, false])(
    "a follower that hears its leader rejects a vote (pre-vote: %s) and stays in its term",
    (pre) => {
      const bench = new Bench()
      bench.receive("b", appendOf(1))
      bench.now = ELECTION_MS - 1

      const answers = bench.receive("c", voteOf(2, { pre, lastIndex: 9, lastTerm: 1 }))

      expect(answers).toEqual([grantOf(1, { pre, granted: false })])
      expect(bench.status).toMatchObject({ term: 1, leader: "b" })
    },
  )

  test.for([true, false])("a leader rejects a vote (pre-vote: %s) as long as it leads", (pre) => {
    const bench = new Bench()
    bench.becomeLeader()

    const answers = bench.receive("c", voteOf(2, { pre, lastIndex: 9, lastTerm: 1 }))

    expect(answers).toEqual([grantOf(1, { pre, granted: false })])
    expect(bench.status.role).toBe("leader")
  })

  test("a follower may vote for another node an election time-out after it last heard its leader", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))
    bench.now = ELECTION_MS

    const answers = bench.receive("c", voteOf(2))

    expect(answers).toEqual([grantOf(2)])
  })

  test("two pre-candidates that no longer hear the leader grant each other a pre-vote", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))
    bench.step({ type: "demand" })
    bench.wake()
    expect(bench.status).toMatchObject({ role: "pre-candidate", leader: null })

    const answers = bench.receive("c", voteOf(2, PRE))

    expect(answers).toEqual([grantOf(2, PRE)])
  })

  test("a second candidate of a term that has a leader gets no vote", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))
    bench.now = 10 * ELECTION_MS

    const answers = bench.receive("c", voteOf(1))

    expect(answers).toEqual([grantOf(1, { granted: false })])
  })

  test("a vote for a leadership transfer is granted although the leader is alive", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))

    const answers = bench.receive("c", voteOf(2, { transfer: true }))

    expect(answers).toEqual([grantOf(2)])
  })

  test("a node that was away does not depose the leader, and follows it again", () => {
    const lab = Lab.of("abc")
    lab.elect("a")
    lab.isolate("c")
    lab.passTime(10 * ELECTION_MS)
    lab.recover()

    lab.passTime(2 * ELECTION_MS)

    expect(lab.leaders()).toEqual(["a"])
    expect(lab.at("c").status).toMatchObject({ role: "follower", term: 1, leader: "a" })
  })

  // etcd prevote_checkquorum.txt: a pre-candidate no longer has a leader, so a quorum of
  // pre-candidates may elect another one.
  test("a quorum that cannot hear the leader replaces it", () => {
    const lab = Lab.of("abc")
    lab.elect("a")
    lab.filter = (from) => from !== "a"
    lab.at("b").step({ type: "demand" })

    lab.passTime(3 * ELECTION_MS)
    lab.recover()
    lab.passTime(ELECTION_MS)

    expect(lab.leaders()).toHaveLength(1)
    expect(lab.leaders()).not.toContain("a")
    expect(lab.at("a").status.role).toBe("follower")
  })

  // etcd#8501, canonical#279: a node with a higher term than the others must be able to rejoin
  // them, and must not stop them.
  test("a candidate of a higher term is freed by the leader's next message", () => {
    const lab = Lab.of("abc")
    lab.elect("a")
    const stuck = lab.at("c")
    stuck.disk = { ...stuck.disk, hard: { term: 5, votedFor: "c" } }
    stuck.restart()
    stuck.step({ type: "wake" })

    lab.passTime(5 * ELECTION_MS)

    const [leader = ""] = lab.leaders()
    expect(lab.at(leader).status.term).toBeGreaterThan(5)
    expect(stuck.status.leader).toBe(leader)
  })
})

describe("a new leader", () => {
  test("a new leader appends a no-op of its term at once and sends it", () => {
    const bench = new Bench({ terms: [1], term: 1 })
    bench.campaign()
    bench.takeSent()

    bench.receive("b", grantOf(2))

    const noop = { type: "noop", index: 2, term: 2 } as const
    expect(bench.takeSent().map(({ to, message }) => [to, message])).toEqual([
      ["b", appendOf(2, { prevIndex: 1, prevTerm: 1, entries: [noop] })],
      ["c", appendOf(2, { prevIndex: 1, prevTerm: 1, entries: [noop] })],
    ])
    expect(bench.disk.entries).toEqual([entry(1, 1), noop])
  })

  test("a leader ignores an append of its own term, and a follower ignores a second leader of a term", () => {
    const leader = new Bench()
    leader.becomeLeader()
    const follower = new Bench()
    follower.receive("b", appendOf(1))

    const answers = [
      ...leader.receive("b", appendOf(1, { entries: log([1, 1]) })),
      ...follower.receive("c", appendOf(1, { entries: log([1, 1]) })),
      ...follower.receive("c", {
        type: "snapshot",
        term: 1,
        snapshot: {
          index: 3,
          term: 1,
          config: { voters: ["c"], learners: [] },
          data: new Uint8Array(),
        },
      }),
    ]

    expect(answers).toEqual([])
    expect([leader.status.lastIndex, follower.status.lastIndex]).toEqual([1, 0])
    expect(follower.status.leader).toBe("b")
  })

  test("a new leader causes one event", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))

    const again = bench.step({ type: "message", from: "b", message: appendOf(1) })

    expect(again.events).toEqual([])
  })

  test("a new leader causes events for itself and for each change of role", () => {
    const bench = new Bench()
    const events = [...bench.timeOut().events]

    events.push(...bench.step({ type: "message", from: "b", message: grantOf(1, PRE) }).events)
    events.push(...bench.step({ type: "message", from: "b", message: grantOf(1) }).events)
    events.push(...bench.step({ type: "message", from: "b", message: appendOf(2) }).events)

    expect(events).toEqual([
      { type: "role", role: "pre-candidate", term: 0 },
      { type: "role", role: "candidate", term: 1 },
      { type: "role", role: "leader", term: 1 },
      { type: "leader", leader: "a", term: 1 },
      { type: "role", role: "follower", term: 2 },
      { type: "leader", leader: "b", term: 2 },
    ])
  })
})
