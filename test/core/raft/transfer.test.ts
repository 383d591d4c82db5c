// Leadership transfer: dissertation §3.10, cases after etcd's TestLeaderTransfer*. Checklist D35,
// F59.
import { describe, expect, test } from "vitest"
import { appendOf, Bench, ELECTION_MS, Lab, voteOf } from "../../helpers/raft/lab.ts"

function leader(config = "abc"): Bench {
  const bench = new Bench({ config })
  bench.becomeLeader()
  bench.ack("b", 1)
  bench.ack("b", 1)
  bench.takeSent()
  return bench
}

describe("a leadership transfer", () => {
  test("a transfer to a voter with the whole log takes one round trip and raises no second term", () => {
    const lab = Lab.of("abc")
    lab.elect("a")

    lab.at("a").step({ type: "transfer", to: "c" })
    lab.deliverAll()

    expect(lab.leaders()).toEqual(["c"])
    expect(lab.at("c").status).toMatchObject({ term: 2, commit: 2 })
    expect(lab.at("a").status).toMatchObject({ role: "follower", leader: "c" })
  })

  test("a transfer waits until its target has the whole log", () => {
    const bench = leader()
    bench.propose("x")
    bench.takeSent()

    bench.step({ type: "transfer", to: "b" })
    const early = bench.takeSent().map(({ message }) => message.type)
    const late = bench.ack("b", 2).map(({ type }) => type)

    expect(early).not.toContain("timeout-now")
    expect(late).toContain("timeout-now")
    expect(bench.ack("b", 2).map(({ type }) => type)).not.toContain("timeout-now")
  })

  test("a transfer without a target goes to the voter with the longest log", () => {
    const bench = leader("abcd+e")
    bench.ack("e", 1)
    bench.ack("c", 1)
    bench.propose("x")
    bench.ack("c", 2)
    bench.takeSent()

    const effects = bench.step({ type: "transfer" })

    expect(effects.send).toContainEqual({
      to: "c",
      message: { type: "timeout-now", term: 1 },
      after: 0,
    })
  })

  test("a leader rejects proposals during a transfer, which ends after an election time-out", () => {
    const bench = leader()
    bench.step({ type: "transfer", to: "c" })
    const until = bench.now + ELECTION_MS
    bench.propose("x")

    while (bench.now < until) {
      bench.ack("b", 1)
      bench.wake()
    }
    bench.propose("y")
    bench.ack("b", 2)

    expect(bench.settled).toEqual([
      { id: "x", result: "refused", index: null },
      { id: "y", result: "committed", index: 2 },
    ])
  })

  test("a transfer lasts a whole election time-out, and not less", () => {
    const bench = leader()
    const until = bench.now + ELECTION_MS
    bench.step({ type: "transfer", to: "c" })

    bench.now = until - 1
    bench.ack("b", 1)
    bench.step({ type: "wake" })
    bench.propose("x")
    bench.now = until
    bench.step({ type: "wake" })
    bench.propose("y")

    expect(bench.settled).toEqual([{ id: "x", result: "refused", index: null }])
    expect(bench.status.lastIndex).toBe(2)
  })

  test("a transfer without a target goes to the first voter if none was heard yet", () => {
    const bench = new Bench()
    bench.becomeLeader()

    bench.step({ type: "transfer" })
    const told = bench.ack("b", 1).map(({ type }) => type)

    expect(told).toContain("timeout-now")
  })

  test("a transfer without a target passes over disconnected voters, however long their logs", () => {
    const bench = leader()
    bench.ack("c", 1)
    bench.step({ type: "peer", id: "b", up: false })

    const effects = bench.step({ type: "transfer" })

    expect(effects.send.map(({ to, message }) => [to, message.type])).toEqual([
      ["c", "timeout-now"],
    ])
  })

  test("a transfer to another target replaces the first, and one to the same target changes nothing", () => {
    const bench = leader()
    bench.step({ type: "transfer", to: "c" })

    const other = bench.step({ type: "transfer", to: "b" })
    const same = bench.step({ type: "transfer", to: "b" })

    expect(other.send.map(({ to, message }) => [to, message.type])).toEqual([["b", "timeout-now"]])
    expect(same.send).toEqual([])
  })

  test.for(["a", "d", "z"])(
    "a transfer to %s, which is the leader itself, a learner or an unknown peer, is ignored",
    (to) => {
      const bench = leader("abc+d")

      bench.step({ type: "transfer", to })
      bench.propose("x")

      expect(bench.settled).toEqual([])
      expect(bench.status.lastIndex).toBe(2)
    },
  )

  test("a transfer is ignored by a lone voter and by a follower", () => {
    const lone = new Bench({ config: "a" })
    lone.wake()
    const follower = new Bench()
    follower.receive("b", appendOf(1))
    follower.takeSent()

    lone.step({ type: "transfer" })
    follower.step({ type: "transfer" })

    expect(lone.status.role).toBe("leader")
    expect(follower.sent).toEqual([])
  })
})

describe("a node told to campaign", () => {
  test("a node that is told to campaign skips the pre-vote, and its vote requests pass a living leader", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))

    const messages = bench.receive("b", { type: "timeout-now", term: 1 })

    expect(messages).toEqual([voteOf(2, { transfer: true }), voteOf(2, { transfer: true })])
    expect(bench.status).toMatchObject({ role: "candidate", leader: null })
  })

  test("a node is told to campaign by its new leader before it has heard that one", () => {
    const bench = new Bench({ term: 1 })

    bench.receive("b", { type: "timeout-now", term: 1 })

    expect(bench.status).toMatchObject({ role: "candidate", term: 2 })
  })

  test("a node obeys only its leader's request to campaign, and never as leader or learner", () => {
    const follower = new Bench()
    follower.receive("b", appendOf(1))
    const learner = new Bench({ config: "bc+a" })
    const leading = leader()

    follower.receive("c", { type: "timeout-now", term: 1 })
    learner.receive("b", { type: "timeout-now", term: 1 })
    leading.receive("b", { type: "timeout-now", term: 1 })

    expect(follower.status).toMatchObject({ role: "follower", leader: "b" })
    expect(learner.status.role).toBe("follower")
    expect(leading.status).toMatchObject({ role: "leader", term: 1 })
  })
})
