// Whether learners report a quorum in a cluster with one voter. They receive nothing from the voter
// while the cluster is idle.

import { describe, expect, test } from "vitest"
import { appendOf, Bench, ELECTION_MS } from "../../helpers/raft/lab.ts"

// An idle cluster sends nothing. Because of that silence, users whose cluster has one voter were
// once told that there was no quorum.
describe("a learner of a lone voter", () => {
  const LATE = 1_000 * ELECTION_MS
  const heard = (config = "b+a"): Bench => {
    const bench = new Bench({ config })
    bench.receive("b", appendOf(1))
    return bench
  }

  test("a learner has a quorum while it is connected to the only voter, however long both are silent", () => {
    expect(heard().core.status(LATE)).toMatchObject({ quorum: true, leaderSeenAt: 0 })
    expect(new Bench({ config: "b+a" }).status.quorum).toBe(false)
  })

  test("a learner that lost the connection to the only voter has no quorum until it hears it again", () => {
    const bench = heard()
    bench.step({ type: "peer", id: "b", up: false })
    const cut = bench.status.quorum
    bench.step({ type: "peer", id: "b", up: true })
    const back = bench.status.quorum
    bench.receive("b", appendOf(1))

    expect([cut, back, bench.status.quorum]).toEqual([false, false, true])
  })

  // The voter's machine may sleep while its connection still seems to be open.
  test("a learner has no quorum after it asked the only voter without success for an election time-out", () => {
    const bench = heard()
    bench.now = LATE
    bench.propose("x")
    bench.now = LATE + 10
    bench.propose("y")
    const [patient, vain] = [ELECTION_MS, ELECTION_MS + 1].map(
      (ms) => bench.core.status(LATE + ms).quorum,
    )
    bench.wake(LATE + 4 * ELECTION_MS)
    const still = bench.status.quorum
    bench.receive("b", appendOf(1))

    expect([patient, vain, still, bench.status.quorum]).toEqual([true, false, false, true])
  })

  test("a learner does not count the time asleep against the only voter", () => {
    const bench = heard()
    bench.propose("x")
    bench.now = LATE
    bench.step({ type: "resumed" })

    expect(bench.status.quorum).toBe(true)
    expect(bench.core.status(LATE + ELECTION_MS + 1).quorum).toBe(false)
  })
})
