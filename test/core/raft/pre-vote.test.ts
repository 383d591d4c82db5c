// Checklist B and D (test/core/raft/checklist.md): a candidate asks whether it would win before it
// begins a new term.
import { describe, expect, test } from "vitest"

import { Bench, ELECTION_MS, grantOf, Lab, voteOf } from "../../helpers/raft/lab.ts"

const PRE = { pre: true }

describe("pre-vote", () => {
  test("a pre-candidate asks for the next term and keeps its own", () => {
    const bench = new Bench({ terms: [2], term: 2, votedFor: "b" })

    const effects = bench.timeOut()

    expect(effects.write).toBeNull()
    expect(effects.send.map(({ message }) => message)).toEqual([
      voteOf(3, { pre: true, lastIndex: 1, lastTerm: 2 }),
      voteOf(3, { pre: true, lastIndex: 1, lastTerm: 2 }),
    ])
    expect(bench.status).toMatchObject({ role: "pre-candidate", term: 2 })
  })

  test("granting a pre-vote changes neither term, vote nor timer", () => {
    const bench = new Bench({ term: 1 })
    bench.step({ type: "wake" })
    const before = bench.nextWakeAt
    bench.now = 10

    const answers = bench.receive("b", voteOf(7, PRE))

    expect(answers).toEqual([grantOf(7, PRE)])
    expect(bench.disk.hard).toEqual({ term: 1, votedFor: null })
    expect(bench.nextWakeAt).toBe(before)
  })

  test("granting a vote restarts the election timer", () => {
    const bench = new Bench()
    bench.step({ type: "wake" })
    bench.now = 900

    bench.receive("b", voteOf(1))

    expect(bench.nextWakeAt).toBeGreaterThanOrEqual(900 + ELECTION_MS)
  })

  test("rejecting a vote of the node's own term leaves its election timer alone", () => {
    const bench = new Bench({ term: 1, votedFor: "c" })
    bench.step({ type: "wake" })
    const before = bench.nextWakeAt
    bench.now = 900

    bench.receive("b", voteOf(1))

    expect(bench.nextWakeAt).toBe(before)
  })

  test("two pre-candidates may both have the same voter's pre-vote", () => {
    const bench = new Bench()

    const answers = [...bench.receive("b", voteOf(1, PRE)), ...bench.receive("c", voteOf(1, PRE))]

    expect(answers).toEqual([grantOf(1, PRE), grantOf(1, PRE)])
  })

  test("a pre-vote for a term the voter has reached is rejected with the voter's term", () => {
    const bench = new Bench({ term: 4 })

    const same = bench.receive("b", voteOf(4, PRE))
    const older = bench.receive("b", voteOf(3, PRE))

    expect([...same, ...older]).toEqual([
      grantOf(4, { pre: true, granted: false }),
      grantOf(4, { pre: true, granted: false }),
    ])
  })

  test("a pre-candidate steps up to the higher term of a rejection", () => {
    const bench = new Bench()
    bench.timeOut()

    bench.receive("b", grantOf(6, { pre: true, granted: false }))

    expect(bench.status).toMatchObject({ role: "follower", term: 6 })
  })

  test("a pre-candidate rejected by a majority goes back to waiting, and tries again sooner", () => {
    const bench = new Bench()
    bench.timeOut()

    bench.receive("b", grantOf(0, { pre: true, granted: false }))
    const one = bench.status.role
    bench.receive("c", grantOf(0, { pre: true, granted: false }))

    expect(one).toBe("pre-candidate")
    expect(bench.status).toMatchObject({ role: "follower", term: 0 })
    const delay = (bench.nextWakeAt ?? 0) - bench.now
    expect(delay).toBeGreaterThanOrEqual(ELECTION_MS / 4)
    expect(delay).toBeLessThan(ELECTION_MS / 2)
  })

  test("a granted pre-vote for another term does not count", () => {
    const bench = new Bench({ term: 3 })
    bench.timeOut()

    for (const term of [1, 3, 5, 9]) bench.receive("b", grantOf(term, PRE))

    expect(bench.status).toMatchObject({ role: "pre-candidate", term: 3 })
  })

  test("a pre-vote does not count as a vote, nor a vote as a pre-vote", () => {
    const candidate = new Bench({ config: "abcde" })
    candidate.campaign()
    const preCandidate = new Bench({ config: "abcde" })
    preCandidate.timeOut()

    for (const id of "bcde") candidate.receive(id, grantOf(1, PRE))
    for (const id of "bcde") preCandidate.receive(id, grantOf(0))

    expect(candidate.status.role).toBe("candidate")
    expect(preCandidate.status).toMatchObject({ role: "pre-candidate", term: 0 })
  })

  test("a vote of another term does not count", () => {
    const bench = new Bench({ term: 3 })
    bench.campaign()

    bench.receive("b", grantOf(3))

    expect(bench.status).toMatchObject({ role: "candidate", term: 4 })
  })

  test("a vote of a learner or an unknown peer does not count", () => {
    const bench = new Bench({ config: "abc+de" })
    bench.campaign()

    for (const id of "dez") bench.receive(id, grantOf(1))
    const before = bench.status.role
    bench.receive("c", grantOf(1))

    expect(before).toBe("candidate")
    expect(bench.status.role).toBe("leader")
  })

  test("an isolated node gets no pre-vote, stays in its term, and gives up after a while", () => {
    const bench = new Bench({ term: 2 })
    bench.step({ type: "wake" })

    while (bench.nextWakeAt !== null) bench.wake()

    expect(bench.now).toBeLessThan(20 * ELECTION_MS)
    expect(bench.status).toMatchObject({ role: "follower", term: 2 })
    expect(bench.disk.hard).toEqual({ term: 2, votedFor: null })
  })

  test("a node with the shorter log gets no pre-vote, and the one with the longer log leads at once", () => {
    const lab = new Lab([
      { id: "a", terms: [1, 1], term: 1 },
      { id: "b", terms: [1, 1], term: 1 },
      { id: "c", terms: [1], term: 1 },
    ])

    lab.elect("c")

    expect(lab.at("a").status).toMatchObject({ role: "leader", term: 2 })
    expect(lab.at("c").status).toMatchObject({ leader: "a", term: 2 })
  })
})
