// Dissertation §4 and checklist E: a configuration changes by one member at a time, takes effect
// once it is in the log, and is undone if the log is truncated.
import { describe, expect, test } from "vitest"
import { isSingleVoterChange, isWellFormed } from "../../../src/core/raft/quorum.ts"
import {
  ackOf,
  appendOf,
  Bench,
  configEntry,
  ELECTION_MS,
  entry,
  grantOf,
  Lab,
  log,
  members,
} from "../../helpers/raft/lab.ts"

function settledLeader(config = "abc"): Bench {
  const bench = new Bench({ config })
  bench.becomeLeader()
  for (const id of bench.others()) bench.ack(id, 1)
  for (const id of bench.others()) bench.ack(id, 1)
  bench.takeSent()
  return bench
}

function change(bench: Bench, config: string, id = "change"): void {
  bench.step({ type: "change-config", id, config: members(config) })
}

describe("a configuration", () => {
  test.for([
    ["abc", true],
    ["a", true],
    ["ab+cd", true],
    ["", false],
    ["+a", false],
    ["aab", true],
    ["ab+b", false],
    ["a+bb", false],
  ] as const)("the configuration %s is well-formed: %s", ([config, expected]) => {
    expect(isWellFormed(members(config))).toBe(expected)
  })

  test("a configuration that is not sorted is not well-formed", () => {
    expect(isWellFormed({ voters: ["b", "a"], learners: [] })).toBe(false)
    expect(isWellFormed({ voters: ["a"], learners: ["c", "b"] })).toBe(false)
  })

  test.for([
    ["abc", "abc", true],
    ["abc", "abcd", true],
    ["abc", "ab", true],
    ["abc", "ab+c", true],
    ["abc", "abc+def", true],
    ["a+bc", "ab", true],
    ["abc", "abd", false],
    ["abc", "abcde", false],
    ["abc", "a", false],
    ["a", "b", false],
    ["", "abc", true],
  ] as const)(
    "the change of configuration from %s to %s is one step: %s",
    ([before, after, expected]) => {
      expect(isSingleVoterChange(members(before), members(after))).toBe(expected)
    },
  )
})

describe("a change of configuration", () => {
  test("a change of configuration is in force once it is appended, and reported once it is committed", () => {
    const bench = settledLeader()

    change(bench, "abcd")
    const ruling = bench.status.config
    bench.ack("b", 2)
    const two = bench.status.commit
    bench.ack("c", 2)

    expect(ruling).toEqual(members("abcd"))
    expect(two).toBe(1)
    expect(bench.status.commit).toBe(2)
    expect(bench.settled).toEqual([{ id: "change", result: "committed", index: 2 }])
  })

  test("a change of configuration is sent to the node that it adds, and no longer to the one it removes", () => {
    const bench = settledLeader("abc")

    change(bench, "ab+d")
    const sent = bench.takeSent().map(({ to }) => to)

    expect(sent).toContain("d")
    expect(sent).not.toContain("c")
    expect(bench.ack("c", 2)).toEqual([])
  })

  test("a change of configuration is sorted", () => {
    const bench = settledLeader()

    bench.step({
      type: "change-config",
      id: "x",
      config: { voters: ["d", "c", "b", "a"], learners: ["f", "e"] },
    })

    expect(bench.status.config).toEqual(members("abcd+ef"))
  })

  test.for([
    ["two voters", "abcde"],
    ["an exchange of voters", "abd"],
    ["no voter", ""],
    ["a voter that is a learner too", "abc+a"],
  ] as const)("a change of configuration with %s is rejected", ([, config]) => {
    const bench = settledLeader()

    change(bench, config)

    expect(bench.settled).toEqual([{ id: "change", result: "refused", index: null }])
    expect(bench.status).toMatchObject({ lastIndex: 1, config: members("abc") })
  })

  // raft-dev 2015: a leader must have committed in its own term before it changes the
  // configuration.
  test("a change of configuration is rejected until the leader has committed in its own term", () => {
    const bench = new Bench({ terms: [1, 1], term: 1 })
    bench.becomeLeader()

    change(bench, "abcd", "early")
    bench.ack("b", 3)
    change(bench, "abcd", "late")

    expect(bench.settled).toEqual([{ id: "early", result: "refused", index: null }])
    expect(bench.status.config).toEqual(members("abcd"))
  })

  test("a change of configuration is rejected while another one is not committed", () => {
    const bench = settledLeader()

    change(bench, "abc+d", "first")
    change(bench, "abc+de", "second")
    bench.ack("b", 2)
    change(bench, "abc+de", "third")

    expect(bench.settled).toEqual([
      { id: "second", result: "refused", index: null },
      { id: "first", result: "committed", index: 2 },
    ])
    expect(bench.status.config).toEqual(members("abc+de"))
  })

  test("a change of configuration is rejected by a follower, and during a transfer", () => {
    const follower = new Bench()
    follower.receive("b", appendOf(1))
    const leader = settledLeader()
    leader.step({ type: "transfer", to: "b" })

    change(follower, "abcd")
    change(leader, "abcd")

    expect([...follower.settled, ...leader.settled].map(({ result }) => result)).toEqual([
      "refused",
      "refused",
    ])
  })

  test("a change of configuration causes an event, and so does its rollback", () => {
    const bench = new Bench({ terms: [1], term: 1 })

    const added = bench.step({
      type: "message",
      from: "b",
      message: appendOf(1, { prevIndex: 1, prevTerm: 1, entries: [configEntry(2, 1, "abcd")] }),
    })
    const cut = bench.step({
      type: "message",
      from: "c",
      message: appendOf(2, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 2)] }),
    })

    expect(added.events).toContainEqual({ type: "config", config: members("abcd"), index: 2 })
    expect(cut.events).toContainEqual({ type: "config", config: members("abc"), index: 0 })
  })
})

describe("append-time configuration", () => {
  test("a truncated log falls back to the configuration before", () => {
    const entries = [
      ...log([1]),
      configEntry(2, 1, "abcd"),
      configEntry(3, 1, "abcde"),
      ...log([1], 3),
    ]
    const bench = new Bench({ entries, term: 1 })

    bench.receive("b", appendOf(2, { prevIndex: 2, prevTerm: 1, entries: [entry(3, 2)] }))
    const one = bench.status.config
    bench.receive("b", appendOf(3, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 3)] }))

    expect(one).toEqual(members("abcd"))
    expect(bench.status.config).toEqual(members("abc"))
  })

  test("a restarted node has the newest appended configuration, committed or not", () => {
    const bench = new Bench({ terms: [1], term: 1 })
    bench.receive(
      "b",
      appendOf(1, { prevIndex: 1, prevTerm: 1, entries: [configEntry(2, 1, "abcd")] }),
    )

    bench.restart()

    expect(bench.status).toMatchObject({ commit: 0, config: members("abcd") })
  })

  test("a lone voter that adds a second one needs its vote at once", () => {
    const bench = settledLeader("a")

    change(bench, "ab")
    const alone = bench.status.commit
    bench.ack("b", 2)

    expect(alone).toBe(1)
    expect(bench.status.commit).toBe(2)
  })

  test("a new voter with an empty log does not lower the commit index", () => {
    const bench = settledLeader("abc")
    bench.propose("x")
    bench.ack("b", 2)
    const before = bench.status.commit

    change(bench, "abcd")

    expect([before, bench.status.commit]).toEqual([2, 2])
  })

  test("if one of two voters leaves, the other one commits alone", () => {
    const bench = settledLeader("ab")

    change(bench, "a+b")

    expect(bench.status.commit).toBe(2)
    expect(bench.settled).toEqual([{ id: "change", result: "committed", index: 2 }])
  })

  test("a learner that becomes a voter may campaign", () => {
    const bench = new Bench({ id: "c", config: "ab+c" })
    bench.receive("a", appendOf(1, { entries: [configEntry(1, 1, "abc")] }))

    bench.wake()

    expect(bench.status.role).toBe("pre-candidate")
  })
})

describe("a removed leader", () => {
  test("a removed leader replicates its removal without counting itself, and then hands over", () => {
    const bench = settledLeader("abc")
    change(bench, "bc")
    bench.ack("b", 2)
    const half = bench.status.commit
    bench.takeSent()

    bench.ack("c", 2)

    expect(half).toBe(1)
    expect(bench.settled).toEqual([{ id: "change", result: "committed", index: 2 }])
    expect(bench.status).toMatchObject({ role: "follower", commit: 2, leader: null })
    expect(bench.takeSent().map(({ to, message }) => [to, message.type])).toContainEqual([
      "b",
      "timeout-now",
    ])
    expect(bench.nextWakeAt).toBeNull()
  })

  test("a removed leader keeps asking for its removal, although the remaining voter seems unreachable", () => {
    const bench = settledLeader("ab")
    bench.step({ type: "peer", id: "b", up: false })

    change(bench, "b")
    const asked = bench.wake().send

    expect(asked).toMatchObject([{ to: "b", message: { type: "append" } }])
  })

  test("a removed leader accepts no proposals", () => {
    const bench = settledLeader("abc")
    change(bench, "bc")

    bench.propose("x")
    change(bench, "b", "again")

    expect(bench.settled.map(({ result }) => result)).toEqual(["refused", "refused"])
  })

  test("a removed leader leaves a cluster that accepts proposals at once", () => {
    const lab = Lab.of("abc")
    lab.elect("a")
    change(lab.at("a"), "bc")

    lab.deliverAll()

    const [leader = ""] = lab.leaders()
    expect(["b", "c"]).toContain(leader)
    lab.at(leader).propose("x")
    lab.deliverAll()
    expect(lab.at(leader).settled).toContainEqual({ id: "x", result: "committed", index: 4 })
  })

  test("a removed leader is replaced although its last message is lost and nothing needs a leader", () => {
    const lab = Lab.of("abc+d")
    lab.elect("a")
    lab.filter = (_, __, message) => message.type !== "timeout-now"
    change(lab.at("a"), "bc+d")
    lab.deliverAll()
    expect(lab.leaders()).toEqual([])

    lab.passTime(4 * ELECTION_MS)

    expect(["b", "c"]).toContain(lab.leaders()[0])
    expect(lab.at("d").status.leader).toBe(lab.leaders()[0])
  })

  test("a device whose leader left before it had sent the whole log doesn't count on that leader", () => {
    // In this log `b` doesn't vote yet.
    const bench = new Bench({ id: "d", config: "a+bcd" })
    bench.receive("b", appendOf(2))
    expect(bench.status).toMatchObject({ leader: "b", quorum: true })

    bench.step({ type: "peer", id: "b", up: false })

    expect(bench.status).toMatchObject({ leader: null, quorum: false })
  })

  test("a removed leader of two leaves the other one leading, without a timer", () => {
    const lab = Lab.of("ab")
    lab.elect("a")
    change(lab.at("a"), "b")

    lab.deliverAll()

    expect(lab.leaders()).toEqual(["b"])
    expect(lab.at("b").nextWakeAt).toBeNull()
    expect(lab.at("a").nextWakeAt).toBeNull()
  })

  test("a leader that is demoted to a learner steps down", () => {
    const lab = Lab.of("abc")
    lab.elect("a")
    change(lab.at("a"), "bc+a")

    lab.passTime(ELECTION_MS)

    expect(lab.at("a").status).toMatchObject({ role: "follower", leader: lab.leaders()[0] })
  })
})

describe("a cluster that grows and shrinks", () => {
  test("a cluster that grows from one to three voters and shrinks back commits all the way", () => {
    const lab = new Lab([
      { id: "a", config: "a" },
      { id: "b", config: "a" },
      { id: "c", config: "a" },
    ])
    lab.deliverAll()
    lab.at("a").wake(1)
    const steps = ["a+b", "ab", "ab+c", "abc", "ab", "a"]

    for (const [i, config] of steps.entries()) {
      change(lab.at("a"), config, `${i}`)
      lab.passTime(ELECTION_MS / 2)
    }

    expect(lab.at("a").settled.map(({ result }) => result)).toEqual(steps.map(() => "committed"))
    expect(lab.at("a").nextWakeAt).toBeNull()
  })

  // etcd doc.go, "two-member removal": the remaining member must be able to become the leader.
  test("no second node leads the term in which one of two voters removed the other and then died", () => {
    const lab = Lab.of("ab")
    lab.elect("a")
    lab.filter = () => false
    change(lab.at("a"), "a")
    lab.deliverAll()

    expect(lab.at("a").status).toMatchObject({ role: "leader", commit: 2 })
    expect(lab.at("b").receive("z", grantOf(9))).toEqual([])
  })

  test("an acknowledgement of a former member counts for nothing", () => {
    const bench = settledLeader("abc")
    change(bench, "ab")
    bench.takeSent()

    bench.receive("c", ackOf(1, 2))

    expect(bench.status.commit).toBe(1)
  })
})
