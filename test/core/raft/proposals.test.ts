// Proposals: to the leader itself, through a follower, and which result the proposer gets.
// Checklist C30, E51, F60.
import { describe, expect, test } from "vitest"
import type { ForwardRequest } from "../../../src/core/raft/types.ts"
import {
  ackOf,
  appendOf,
  Bench,
  ELECTION_MS,
  entry,
  grantOf,
  Lab,
  NO_DATA,
} from "../../helpers/raft/lab.ts"

function leader(options: { pendingMax?: number } = {}): Bench {
  const bench = new Bench({ options })
  bench.becomeLeader()
  bench.ack("b", 1)
  bench.ack("b", 1)
  bench.takeSent()
  return bench
}

function forwardOf(id: string, term = 1): ForwardRequest {
  return { type: "forward", term, id, data: NO_DATA }
}

function follower(): Bench {
  const bench = new Bench()
  bench.receive("b", appendOf(1))
  bench.takeSent()
  return bench
}

describe("a proposal at the leader", () => {
  test("a proposal at the leader is settled when its entry is applied", () => {
    const bench = leader()

    bench.propose("x")
    const early = [...bench.settled]
    bench.ack("b", 2)

    expect(early).toEqual([])
    expect(bench.settled).toEqual([{ id: "x", result: "committed", index: 2 }])
    expect(bench.applied.at(-1)).toMatchObject({ id: "x" })
  })

  test("a leader accepts a limited number of pending proposals, and accepts more after a commit", () => {
    const bench = leader({ pendingMax: 2 })

    for (const id of ["u", "v", "w"]) bench.propose(id)
    const refused = bench.settled.map(({ id, result }) => [id, result])
    bench.ack("b", 3)
    bench.propose("x")

    expect(refused).toEqual([["w", "refused"]])
    expect(bench.status.lastIndex).toBe(4)
  })

  test("a leader that loses its leadership reports its pending proposals once as unknown", () => {
    const bench = leader()
    bench.propose("x")
    bench.step({ type: "change-config", id: "c", config: { voters: ["a", "b"], learners: [] } })

    bench.receive(
      "c",
      appendOf(2, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 2)], commit: 2 }),
    )

    expect(bench.settled).toEqual([
      { id: "x", result: "unknown", index: 2 },
      { id: "c", result: "unknown", index: 3 },
    ])
  })

  test("a leader that steps down without a successor reports its pending proposals as unknown", () => {
    const bench = leader()
    bench.propose("x")

    while (bench.status.role === "leader") bench.wake()

    expect(bench.settled).toEqual([{ id: "x", result: "unknown", index: 2 }])
  })
})

describe("a proposal without a leader", () => {
  test("a proposal makes a new node campaign at once, and waits if a campaign is in progress", () => {
    const fresh = new Bench()
    const preCandidate = new Bench()
    preCandidate.timeOut()

    const sent = [fresh, preCandidate].map((bench) => bench.propose("x").send.length)

    expect(sent).toEqual([2, 0])
    expect([...fresh.settled, ...preCandidate.settled]).toEqual([])
    expect(fresh.status.role).toBe("pre-candidate")
  })

  test("a proposal without a leader is in the first message of the node once it is elected", () => {
    const bench = new Bench()
    bench.propose("x")
    bench.receive("b", grantOf(1, { pre: true }))

    const [first] = bench.receive("b", grantOf(1))

    expect(first).toMatchObject({ entries: [{ type: "noop" }, { type: "app", id: "x" }] })
    bench.ack("b", 2)
    expect(bench.settled).toEqual([{ id: "x", result: "committed", index: 2 }])
  })

  test("a proposal without a leader goes to another node that is elected", () => {
    const bench = new Bench()
    bench.propose("x")

    const answers = bench.receive("b", appendOf(1))

    expect(answers).toContainEqual(expect.objectContaining({ type: "forward", id: "x" }))
  })

  test("a proposal without a leader is rejected after its time-out", () => {
    const bench = new Bench()
    bench.propose("x")

    bench.wake(3 * ELECTION_MS)

    expect(bench.settled).toEqual([{ id: "x", result: "refused", index: null }])
  })

  test("a proposal is rejected at once if no leader can be elected", () => {
    const cut = new Bench()
    for (const id of "bc") cut.step({ type: "peer", id, up: false })
    const joiner = new Bench({ config: "" })

    for (const bench of [cut, joiner]) {
      bench.propose("x")
      expect(bench.settled).toEqual([{ id: "x", result: "refused", index: null }])
      expect(bench.sent).toEqual([])
    }
  })
})

describe("a proposal at a follower", () => {
  test("a proposal at a follower is passed to the leader, and settled when it comes back committed", () => {
    const bench = follower()

    const effects = bench.propose("1/1")
    bench.receive("b", { type: "forward-response", term: 1, id: "1/1", accepted: true })
    bench.receive("b", appendOf(1, { entries: [entry(1, 1)] }))
    const early = [...bench.settled]
    bench.receive("b", appendOf(1, { prevIndex: 1, prevTerm: 1, commit: 1 }))

    expect(effects.send).toMatchObject([{ to: "b", message: { type: "forward", id: "1/1" } }])
    expect(early).toEqual([])
    expect(bench.settled).toEqual([{ id: "1/1", result: "committed", index: 1 }])
  })

  test("a proposal at a follower is settled by the leader's rejection, and not by its acceptance", () => {
    const bench = follower()
    bench.propose("x")
    bench.propose("y")

    bench.receive("b", { type: "forward-response", term: 1, id: "x", accepted: false })
    bench.receive("b", { type: "forward-response", term: 1, id: "y", accepted: true })
    bench.receive("c", { type: "forward-response", term: 1, id: "y", accepted: false })
    bench.receive("b", { type: "forward-response", term: 1, id: "never", accepted: false })
    const soon = bench.settled.length
    bench.wake(bench.now + 4 * ELECTION_MS)

    expect(soon).toBe(1)
    expect(bench.settled).toEqual([
      { id: "x", result: "refused", index: null },
      { id: "y", result: "unknown", index: null },
    ])
  })

  test("a proposal at a follower becomes unknown after three election time-outs without a response", () => {
    const learner = new Bench({ config: "bc+a" })
    learner.receive("b", appendOf(1))
    learner.now = 50
    learner.propose("x")

    while (learner.settled.length === 0) learner.wake()

    expect(learner.now).toBe(50 + 3 * ELECTION_MS)
    expect(learner.settled).toEqual([{ id: "x", result: "unknown", index: null }])
  })

  test.for([
    ["b", 5],
    ["c", 3],
  ] as const)(
    "if %s is busy, a proposal at b's follower waits %i election time-outs",
    ([id, count]) => {
      const learner = new Bench({ config: "bc+a" })
      learner.receive("b", appendOf(1))
      learner.propose("x")
      learner.now = 2 * ELECTION_MS
      learner.step({ type: "peer-busy", id })

      while (learner.settled.length === 0) learner.wake()

      expect(learner.now).toBe(count * ELECTION_MS)
    },
  )

  test.for([
    ["b", 1],
    ["c", 3],
  ] as const)(
    "if %s has crashed, a proposal at b's follower ends after %i election time-outs",
    ([id, count]) => {
      const learner = new Bench({ config: "bc+a" })
      learner.receive("b", appendOf(1))
      learner.propose("x")
      learner.now = ELECTION_MS
      learner.step({ type: "peer-crashed", id })

      while (learner.settled.length === 0) learner.wake()

      expect(learner.now).toBe(count * ELECTION_MS)
      expect(learner.settled).toEqual([{ id: "x", result: "unknown", index: null }])
    },
  )

  test("a follower also forwards its proposal to the next leader, whose rejection is then not final", () => {
    const bench = follower()
    bench.propose("x")

    const answers = bench.receive("c", appendOf(2))
    bench.receive("c", { type: "forward-response", term: 2, id: "x", accepted: false })

    expect(answers).toContainEqual(expect.objectContaining({ type: "forward", id: "x" }))
    expect(bench.settled).toEqual([{ id: "x", result: "unknown", index: null }])
  })

  test("a proposal is not appended again by its node if that leads later and has the entry in its log", () => {
    const bench = follower()
    bench.propose("1/1")
    bench.receive("b", appendOf(1, { entries: [entry(1, 1)] }))

    bench.becomeLeader()
    bench.ack("b", 2)

    expect(bench.disk.entries).toMatchObject([{ id: "1/1" }, { type: "noop" }])
    expect(bench.settled).toEqual([{ id: "1/1", result: "committed", index: 1 }])
  })

  test("a proposal of unknown outcome may still be committed under the next leader", () => {
    const bench = follower()
    bench.propose("1/2")

    bench.receive("c", appendOf(2, { entries: [entry(1, 2)], commit: 1 }))

    expect(bench.settled).toEqual([{ id: "1/2", result: "committed", index: 1 }])
  })

  test("a proposal at a follower does not count the time asleep", () => {
    const bench = follower()
    bench.propose("x")

    bench.now = 100 * ELECTION_MS
    bench.step({ type: "resumed" })
    bench.step({ type: "wake" })

    expect(bench.settled).toEqual([])
  })

  test("a proposal at a follower costs one message more than at the leader", () => {
    const lab = Lab.of("abc")
    lab.elect("a")

    lab.at("b").propose("x")
    lab.deliverAll()

    expect(lab.at("b").settled).toEqual([{ id: "x", result: "committed", index: 2 }])
    for (const bench of lab.benches.values()) {
      expect(bench.applied.at(-1)).toMatchObject({ id: "x", index: 2 })
    }
  })
})

describe("a leader that is passed a proposal", () => {
  test("a leader appends a proposal that was passed to it, and says so once it is saved", () => {
    const bench = leader()
    bench.sync = false

    const effects = bench.step({ type: "message", from: "c", message: forwardOf("x") })

    expect(effects.write?.append).toMatchObject([{ id: "x", index: 2 }])
    expect(effects.send).toContainEqual({
      to: "c",
      message: { type: "forward-response", term: 1, id: "x", accepted: true },
      after: effects.write?.seq,
    })
  })

  test("a leader appends a repeated proposal once, and gives the same response", () => {
    const bench = leader()
    bench.receive("c", forwardOf("x"))

    const again = bench.receive("c", forwardOf("x"))

    expect(bench.status.lastIndex).toBe(2)
    expect(again).toEqual([{ type: "forward-response", term: 1, id: "x", accepted: true }])
  })

  test("a leader repeats its rejection of a proposal, even when it has room again", () => {
    const full = leader({ pendingMax: 1 })
    full.propose("first")
    const first = full.receive("c", forwardOf("x"))
    full.ack("b", 2)
    const second = full.receive("c", forwardOf("x"))
    const notYet = new Bench()
    notYet.receive("c", forwardOf("x", 0))
    notYet.becomeLeader()
    const late = notYet.receive("c", forwardOf("x", 0))

    for (const answers of [first, second, late])
      expect(answers).toMatchObject([{ accepted: false }])
    expect(full.status.lastIndex).toBe(2)
  })

  test("a leader remembers a limited number of answers to proposals", () => {
    const bench = leader({ pendingMax: 1 })
    bench.propose("first")
    bench.receive("c", forwardOf("old"))
    for (let i = 0; i < 1024; i += 1) bench.receive("c", forwardOf(`n${i}`))
    bench.ack("b", 2)

    const [forgotten] = bench.receive("c", forwardOf("old"))
    const [kept] = bench.receive("c", forwardOf("n1023"))

    expect([forgotten, kept]).toMatchObject([{ accepted: true }, { accepted: false }])
  })

  test("a leader rejects the proposal of an unknown peer, and a follower rejects any that is passed to it", () => {
    const stranger = leader().receive("z", forwardOf("x"))
    const wrong = follower().receive("c", forwardOf("x"))

    expect([...stranger, ...wrong]).toMatchObject([{ accepted: false }, { accepted: false }])
  })

  test("a leader does not settle another node's proposal on its own node", () => {
    const bench = leader()
    bench.receive("c", forwardOf("x"))

    bench.receive("b", ackOf(1, 2))

    expect(bench.status.commit).toBe(2)
    expect(bench.settled).toEqual([])
  })
})
