// Timers, sleep and a cluster with one voter. No node sets a timer without a reason, and the time
// that a machine sleeps doesn't count. Checklist F52-54.
import { describe, expect, test } from "vitest"
import {
  appendOf,
  Bench,
  configEntry,
  ELECTION_MS,
  grantOf,
  HEARTBEAT_MS,
  Lab,
  voteOf,
} from "../../helpers/raft/lab.ts"

describe("a lone voter", () => {
  test("a lone voter elects itself when it first wakes up, without a message, and then has no timer", () => {
    const bench = new Bench({ config: "a" })

    bench.step({ type: "wake" })

    expect(bench.status).toMatchObject({ role: "leader", term: 1, commit: 1, quorum: true })
    expect(bench.sent).toEqual([])
    expect(bench.nextWakeAt).toBeNull()
    expect(bench.status.leaderSeenAt).toBe(bench.now)
  })

  test("a new lone voter asks to be woken at once", () => {
    const bench = new Bench({ config: "a" })
    bench.now = 77

    bench.step({ type: "peer", id: "b", up: true })

    expect(bench.nextWakeAt).toBe(77)
  })

  test("a lone voter commits a proposal as soon as it is saved", () => {
    const bench = new Bench({ config: "a" })
    bench.wake(0)
    bench.sync = false

    bench.propose("x")
    const unsaved = bench.settled.length
    bench.flush()

    expect(unsaved).toBe(0)
    expect(bench.settled).toEqual([{ id: "x", result: "committed", index: 2 }])
  })

  test("a lone voter becomes the leader as soon as its own vote is saved", () => {
    const bench = new Bench({ config: "a" })
    bench.sync = false

    bench.wake(0)
    const waiting = [bench.status.role, bench.nextWakeAt] as const
    bench.flush()

    expect(waiting[0]).toBe("candidate")
    expect(waiting[1]).toBeGreaterThanOrEqual(ELECTION_MS)
    expect(bench.status).toMatchObject({ role: "leader", term: 1 })
  })

  test("a follower that becomes the only voter waits an election time-out for the old leader to step down", () => {
    const bench = new Bench({ id: "b", config: "ab" })

    bench.receive("a", appendOf(1, { entries: [configEntry(1, 1, "b")] }))

    expect(bench.status).toMatchObject({ role: "follower", leader: "a" })
    expect(bench.nextWakeAt).toBeGreaterThanOrEqual(ELECTION_MS)
  })

  test("a lone voter leads again at once after a restart", () => {
    const bench = new Bench({ config: "a", terms: [1, 1], term: 1 })

    bench.wake(0)

    expect(bench.status).toMatchObject({ role: "leader", term: 2, commit: 3 })
  })

  test("a lone voter has a timer while a learner lacks entries, and none when it is up to date", () => {
    const bench = new Bench({ config: "a+b" })
    bench.wake(0)
    const lacking = bench.nextWakeAt
    bench.ack("b", 1)
    const told = bench.nextWakeAt

    bench.ack("b", 1)

    expect(lacking).toBe(HEARTBEAT_MS)
    expect(told).toBe(HEARTBEAT_MS)
    expect(bench.nextWakeAt).toBeNull()
  })

  test("a lone voter has a timer while a learner lacks an entry that is not saved yet", () => {
    const bench = new Bench({ config: "a+b" })
    bench.wake(0)
    bench.ack("b", 1)
    bench.ack("b", 1)
    bench.sync = false

    bench.propose("x")

    expect(bench.status.commit).toBe(1)
    expect(bench.nextWakeAt).toBe(HEARTBEAT_MS)
  })

  test("a lone voter has no timer for an unreachable learner, and tries again when it is back", () => {
    const bench = new Bench({ config: "a+b" })
    bench.wake(0)
    bench.takeSent()

    bench.step({ type: "peer", id: "b", up: false })
    const away = bench.nextWakeAt
    const back = bench.step({ type: "peer", id: "b", up: true })

    expect(away).toBeNull()
    expect(back.send).toMatchObject([
      { to: "b", message: { type: "append", entries: [{ index: 1 }] } },
    ])
    expect(bench.nextWakeAt).toBe(HEARTBEAT_MS)
  })

  test("a lone voter counts an unreachable learner as reachable again when it sends a message", () => {
    const bench = new Bench({ config: "a+b" })
    bench.wake(0)
    bench.step({ type: "peer", id: "b", up: false })

    bench.receive("b", {
      type: "append-response",
      term: 1,
      ok: false,
      index: 0,
      hintTerm: 0,
      refused: 9,
    })

    expect(bench.nextWakeAt).toBe(HEARTBEAT_MS)
  })

  test("a cluster of one with an idle learner is silent", () => {
    const lab = Lab.of("a+b")
    lab.deliverAll()
    const before = lab.delivered

    lab.passTime(100 * ELECTION_MS)

    expect(lab.delivered).toBe(before)
    expect(lab.at("b").status).toMatchObject({ leader: "a", commit: 1 })
    expect([...lab.benches.values()].map(({ nextWakeAt }) => nextWakeAt)).toEqual([null, null])
  })
})

describe("a Raft node that wakes from sleep", () => {
  test("a follower that slept forgets its leader and waits a whole election time-out", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))
    bench.now = 50 * ELECTION_MS

    bench.step({ type: "resumed" })
    const early = bench.step({ type: "wake" })

    expect(bench.status).toMatchObject({ role: "follower", leader: null, term: 1 })
    expect(early.nextWakeAt).toBeGreaterThanOrEqual(51 * ELECTION_MS)
  })

  test.for(["pre-candidate", "candidate"])("a %s that slept becomes a follower", (role) => {
    const bench = new Bench()
    if (role === "candidate") bench.campaign()
    else bench.timeOut()

    bench.step({ type: "resumed" })

    expect(bench.status.role).toBe("follower")
  })

  test("a learner that slept keeps its leader, but still grants its vote to a candidate that asks", () => {
    const bench = new Bench({ config: "bc+a" })
    bench.receive("b", appendOf(1))

    bench.step({ type: "resumed" })
    expect(bench.status.leader).toBe("b")
    const answers = bench.receive("c", voteOf(2))

    expect(answers).toEqual([grantOf(2)])
  })

  test("a leader that slept asks its followers at once, and has a whole time-out to hear a quorum", () => {
    const bench = new Bench()
    bench.becomeLeader()
    bench.ack("b", 1)
    bench.takeSent()
    bench.now += 50 * ELECTION_MS

    const effects = bench.step({ type: "resumed" })
    const resumedAt = bench.now
    const doubtful = bench.status.quorum
    bench.step({ type: "wake" })
    while (bench.status.role === "leader") bench.wake()

    expect(effects.send.map(({ to }) => to)).toEqual(["b", "c"])
    expect(doubtful).toBe(false)
    expect(bench.now - resumedAt).toBeGreaterThanOrEqual(ELECTION_MS)
  })

  test("a leadership transfer gets a new deadline after a sleep", () => {
    const bench = new Bench()
    bench.becomeLeader()
    bench.step({ type: "transfer", to: "b" })
    bench.now += 50 * ELECTION_MS

    bench.step({ type: "resumed" })
    bench.step({ type: "wake" })
    bench.propose("x")
    const told = bench.ack("b", 1)

    expect(bench.settled).toEqual([{ id: "x", result: "refused", index: null }])
    expect(bench.nextWakeAt).toBeLessThanOrEqual(bench.now + ELECTION_MS)
    expect(told).toContainEqual({ type: "timeout-now", term: 1 })
  })

  test("a lone voter that slept stays leader and silent", () => {
    const bench = new Bench({ config: "a" })
    bench.wake(0)

    bench.step({ type: "resumed" })

    expect(bench.status.role).toBe("leader")
    expect(bench.nextWakeAt).toBeNull()
  })
})

test("a Raft node that is woken too early does nothing", () => {
  const leader = new Bench()
  leader.becomeLeader()
  const follower = new Bench()
  follower.receive("b", appendOf(1))

  const effects = [leader, follower].map((bench) => bench.step({ type: "wake" }))

  expect(effects.flatMap(({ send }) => send)).toEqual([])
  expect([leader.status.role, follower.status.role]).toEqual(["leader", "follower"])
})

test("a status is computed once within a millisecond, and again after each step", () => {
  const bench = new Bench({ config: "a" })
  const first = bench.status

  bench.now += 0.25
  expect(bench.status).toBe(first)
  bench.step({ type: "wake" })
  expect([first.role, bench.status.role]).toEqual(["follower", "leader"])
})
