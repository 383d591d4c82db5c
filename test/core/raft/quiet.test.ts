// An idle cluster sends nothing and sets no timers. A node that needs the leader finds it, or has
// it replaced (design section 8).
import { describe, expect, test } from "vitest"
import {
  appendOf,
  Bench,
  configEntry,
  ELECTION_MS,
  entry,
  grantOf,
  HEARTBEAT_MS,
  Lab,
  voteOf,
} from "../../helpers/raft/lab.ts"

const HOUR = 3_600_000

/** A cluster that has elected its leader and become idle. */
function idle(config: string, leader = "a"): Lab {
  const lab = Lab.of(config)
  lab.elect(leader)
  lab.passTime(20 * ELECTION_MS)
  return lab
}

function timers(lab: Lab): (number | null)[] {
  return [...lab.benches.values()].map(({ nextWakeAt }) => nextWakeAt)
}

/** Ends the node's process. The transports of the other nodes report the lost connection. */
function kill(lab: Lab, id: string): void {
  lab.isolate(id)
  for (const bench of lab.benches.values()) {
    if (bench.id !== id) bench.step({ type: "peer", id, up: false })
  }
}

describe("an idle cluster", () => {
  test.for(["a", "ab", "abc", "abcde+fg"])(
    "an idle cluster of %s sends nothing and has no timer",
    (config) => {
      const lab = idle(config)
      const before = lab.delivered

      lab.passTime(HOUR)

      expect(lab.delivered).toBe(before)
      expect(timers(lab).filter((at) => at !== null)).toEqual([])
      for (const bench of lab.benches.values()) {
        expect(bench.status).toMatchObject({ leader: "a", quorum: true, commit: 1 })
      }
    },
  )

  test("a proposal in an idle cluster costs an append, a response and one confirmation per follower", () => {
    const lab = idle("abcde")
    const before = lab.delivered

    lab.at("a").propose("x")
    lab.passTime(HOUR)

    // Each of the four followers gets three messages (the entry, the commit, and the commit again
    // with a heartbeat) and answers each of them.
    expect(lab.delivered - before).toBeLessThanOrEqual(4 * 6)
    expect(timers(lab).every((at) => at === null)).toBe(true)
  })

  test("an idle cluster falls silent only once every connected node has confirmed the commit", () => {
    const bench = new Bench()
    bench.becomeLeader()
    bench.ack("b", 1)
    bench.ack("b", 1)
    const one = bench.nextWakeAt
    bench.ack("c", 1)
    bench.ack("c", 1)

    expect(one).not.toBeNull()
    expect(bench.nextWakeAt).toBeNull()
  })
})

describe("a node that needs a leader", () => {
  test("a node that needs a leader replaces one that is disconnected without waiting", () => {
    const lab = idle("abcde")
    kill(lab, "a")
    const undisturbed = lab.at("c").status
    const at = lab.now

    lab.at("c").propose("x")
    lab.deliverAll()

    expect(undisturbed).toMatchObject({ role: "follower", leader: "a", quorum: true })
    expect(lab.now).toBe(at)
    expect(lab.leaders()).toContain("c")
    expect(lab.at("c").settled).toMatchObject([{ id: "x", result: "committed" }])
  })

  test("a node that needs a leader replaces an unresponsive one after half an election time-out", () => {
    const lab = idle("abcde")
    lab.isolate("a")
    const at = lab.now

    lab.at("c").propose("x")
    lab.passTime(ELECTION_MS / 2)

    expect(lab.at("c").settled).toMatchObject([{ id: "x", result: "committed" }])
    expect(lab.now - at).toBe(ELECTION_MS / 2)
  })

  test("a node that needs a leader replaces an unresponsive one without help of the transport", () => {
    const lab = idle("abc")
    lab.isolate("a")
    lab.at("b").step({ type: "demand" })

    lab.at("b").step({ type: "peer", id: "a", up: false })
    lab.deliverAll()

    expect(lab.leaders()).toContain("b")
  })

  test("a node that needs a leader keeps one that answers", () => {
    const lab = idle("abc")

    for (const id of "bc") lab.at(id).step({ type: "demand" })
    lab.passTime(HOUR)

    expect(lab.leaders()).toEqual(["a"])
    expect(lab.at("b").status).toMatchObject({ term: 1, leaderSeenAt: 20 * ELECTION_MS + 2000 })
    expect(timers(lab)).toEqual([null, null, null])
  })

  test("a learner that needs a leader asks one voter after the other to campaign", () => {
    const lab = idle("abc+d")
    kill(lab, "a")
    lab.filter = (from, to) => !(from === "d" && to === "b")

    lab.at("d").propose("x")
    lab.passTime(ELECTION_MS)

    expect(lab.leaders()).toEqual(["a", "c"])
    expect(lab.at("d").settled).toMatchObject([{ id: "x", result: "committed" }])
  })

  test("a node that reaches no voter calls the learners, and the calls don't circulate", () => {
    const lab = idle("a+bcd")
    kill(lab, "a")
    lab.passTime(HOUR)
    const before = lab.delivered

    lab.at("b").step({ type: "demand" })
    lab.passTime(HOUR)

    expect(lab.delivered - before).toBe(2)
    expect(timers(lab).filter((at) => at !== null)).toEqual([])
  })

  test("when two nodes need a leader at once, the first by name is elected without delay", () => {
    for (let seed = 0; seed < 20; seed += 1) {
      const lab = Lab.of("abc", { seed })
      lab.elect("a")
      lab.passTime(20 * ELECTION_MS)
      kill(lab, "a")

      for (const id of "cb") lab.at(id).propose(`x${id}`)
      lab.deliverAll()

      expect(lab.leaders()).toEqual(["a", "b"])
      expect(lab.at("c").settled).toMatchObject([{ id: "xc", result: "committed" }])
    }
  })
})

describe("a cluster without a quorum", () => {
  test("a cluster without a quorum is as silent as an idle one, however often a leader is needed", () => {
    const lab = idle("abcde")
    for (const id of "abc") kill(lab, id)
    const before = lab.at("d").sent.length

    for (let i = 0; i < 10; i += 1) {
      lab.at("d").step({ type: "demand" })
      lab.at("d").propose(`x${i}`)
      lab.passTime(ELECTION_MS)
    }

    expect(lab.at("d").sent.length).toBe(before)
    expect(lab.at("d").nextWakeAt).toBeNull()
    expect(lab.at("d").settled.every(({ result }) => result === "refused")).toBe(true)
    expect(lab.at("d").status).toMatchObject({ leader: null, quorum: false, term: 1 })
  })

  test("a node with half-open connections searches for a quorum, with growing pauses", () => {
    const lab = idle("abc")
    lab.isolate("b")
    const bench = lab.at("b")
    const searches: number[] = []

    for (const end = lab.now + 0.2 * HOUR; lab.now < end; lab.passTime(ELECTION_MS)) {
      const rested = bench.nextWakeAt === null
      bench.step({ type: "demand" })
      if (rested && bench.nextWakeAt !== null) searches.push(lab.now)
    }

    const gaps = searches.slice(1).map((at, i) => at - (searches[i] ?? 0))
    expect(gaps.length).toBeLessThan(15)
    expect(Math.max(...gaps)).toBeGreaterThan(60 * ELECTION_MS)
    expect(bench.status.term).toBe(1)
  })

  test("a peer that connects makes the next demand try for a quorum again", () => {
    const bench = new Bench()
    const search = (): void => {
      for (; bench.nextWakeAt !== null; bench.wake());
    }
    for (let vain = 0; vain < 4; vain += 1) {
      bench.now += 100 * ELECTION_MS
      bench.step({ type: "demand" })
      search()
    }

    bench.step({ type: "peer", id: "b", up: true })
    search()
    bench.now += 5 * ELECTION_MS
    bench.step({ type: "demand" })

    expect(bench.status.role).toBe("pre-candidate")
  })

  test("a follower reports that there is no quorum if its leader cannot commit an entry", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1, { entries: [entry(1, 1)] }))

    const [patient, late] = [0, 1].map((ms) => bench.core.status(ELECTION_MS + ms).quorum)

    expect([patient, late]).toEqual([true, false])
  })

  test("a peer whose connection restores the quorum wakes the nodes without a leader", () => {
    const lab = idle("abc")
    for (const id of "ab") kill(lab, id)
    lab.recover()
    lab.at("c").step({ type: "peer", id: "b", up: true })
    lab.at("b").step({ type: "peer", id: "c", up: true })
    lab.at("a").step({ type: "peer", id: "b", up: false })
    lab.isolate("a")

    lab.passTime(10 * ELECTION_MS)

    expect(lab.at("c").status).toMatchObject({ quorum: true })
    expect(lab.leaders().filter((id) => id !== "a")).toHaveLength(1)
  })

  test("a leader without a quorum steps down with its uncommitted entries, and falls silent", () => {
    const lab = idle("abc")
    lab.isolate("a")

    lab.at("a").propose("x")
    lab.passTime(40 * ELECTION_MS)

    expect(lab.at("a").settled).toMatchObject([{ id: "x", result: "unknown" }])
    expect(lab.at("a").status).toMatchObject({ role: "follower", term: 1, quorum: false })
    expect(lab.at("a").nextWakeAt).toBeNull()
  })
})

describe("the events that wake a quiet node", () => {
  test("a vote request makes a quiet leader answer that it is alive", () => {
    const lab = idle("abc")

    const answers = lab.at("a").receive("c", voteOf(2, { pre: true, lastIndex: 1, lastTerm: 1 }))

    expect(answers).toMatchObject([
      { type: "vote-response", granted: false },
      { type: "append", commit: 1 },
    ])
  })

  test("a peer that connects to a quiet leader hears what it may have missed", () => {
    const lab = idle("abc")
    lab.at("c").restart()
    lab.at("c").step({ type: "wake" })

    lab.at("a").step({ type: "peer", id: "c", up: true })
    lab.deliverAll()

    expect(lab.at("c").status).toMatchObject({ leader: "a", commit: 1, term: 1 })
    lab.passTime(HOUR)
    expect(timers(lab)).toEqual([null, null, null])
  })

  test("a follower with an uncommitted entry sees to its commit when the leader disconnects", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1, { entries: [entry(1, 1)] }))

    bench.step({ type: "peer", id: "b", up: false })
    bench.wake()

    expect(bench.status).toMatchObject({ role: "pre-candidate", leader: null })
  })

  test("a follower that wakes from sleep asks its leader, and starts no election if that answers", () => {
    const lab = idle("abc")

    lab.at("b").step({ type: "resumed" })
    const forgotten = lab.at("b").status.leader
    lab.passTime(HOUR)

    expect(forgotten).toBeNull()
    expect(lab.at("b").status).toMatchObject({ leader: "a", term: 1 })
  })

  test("a silent peer is asked at every heartbeat first, and then less and less often", () => {
    const bench = new Bench()
    bench.becomeLeader()
    for (const _ of "123") bench.ack("b", 1)
    const start = bench.now
    const asked: number[] = []

    while (bench.now < start + 0.2 * HOUR) {
      bench.wake()
      asked.push(bench.now - start)
      bench.ack("b", 1)
    }

    expect(asked[0]).toBe(HEARTBEAT_MS)
    expect(asked.length).toBeLessThan(60)
    expect(bench.status.role).toBe("leader")
  })

  test("the last remaining voter becomes the leader, whatever messages it has received", () => {
    const bench = new Bench({ id: "b", config: "ab" })
    bench.receive("a", appendOf(1, { entries: [configEntry(1, 1, "b")], commit: 1 }))

    bench.wake()

    expect(bench.status).toMatchObject({ role: "leader", term: 2 })
  })

  test("a node that granted a vote waits for the winner, or looks for another leader", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))

    bench.now = 2 * ELECTION_MS
    const answers = bench.receive("c", voteOf(2))
    const due = bench.nextWakeAt

    expect(answers).toEqual([grantOf(2)])
    expect(due).toBeGreaterThanOrEqual(3 * ELECTION_MS)
  })
})
