// Checklist C (test/core/raft/checklist.md): the hints in rejections, the limits of what a response
// can acknowledge, one message at a time per peer, and late or repeated answers.
import { describe, expect, test } from "vitest"
import {
  ackOf,
  appendOf,
  Bench,
  ELECTION_MS,
  grantOf,
  Lab,
  refusalOf,
  voteOf,
} from "../../helpers/raft/lab.ts"

/** A leader of term 5 whose log has entries of these terms, followed by its own no-op. */
function leaderOver(terms: readonly number[], config = "abc"): Bench {
  const bench = new Bench({ terms, term: 4, config })
  bench.becomeLeader()
  expect(bench.status).toMatchObject({ role: "leader", term: 5 })
  bench.takeSent()
  return bench
}

describe("the leader", () => {
  // etcd TestFastLogRejection: one rejection is enough to skip whole terms in both logs.
  test.for([
    { mine: [1, 2, 2, 4, 4, 4, 4], theirs: [1, 2, 2, 3, 3, 3, 3, 3], next: 4 },
    { mine: [1, 2, 2, 3, 4, 4, 4, 4], theirs: [1, 2, 2, 3, 3, 3, 3, 3], next: 5 },
    { mine: [1, 1, 1, 1], theirs: [1, 1, 1, 1, 4], next: 5 },
    { mine: [1, 1, 1, 4], theirs: [1, 1], next: 3 },
    { mine: [1, 3, 3, 3, 3], theirs: [1, 2, 2, 2, 2], next: 2 },
    { mine: [2, 2, 4], theirs: [1, 1, 1, 1, 1, 1], next: 1 },
    { mine: [4, 4], theirs: [], next: 1 },
  ])(
    "a leader finds where the logs $mine and $theirs part after a few messages",
    ({ mine, theirs, next }) => {
      const leader = leaderOver(mine)
      const follower = new Bench({ id: "b", terms: theirs, term: 4 })
      let message = appendOf(5, {
        prevIndex: mine.length,
        prevTerm: mine.at(-1) ?? 0,
        entries: [{ type: "noop", index: mine.length + 1, term: 5 }],
      })

      let questions = 0
      for (; follower.terms.at(-1) !== 5; questions += 1) {
        const [answer] = follower.receive("a", message)
        const [again] = answer === undefined ? [] : leader.receive("b", answer)
        if (again?.type === "append") message = again
        expect(questions).toBeLessThan(3)
      }

      expect(message.prevIndex + 1).toBeGreaterThanOrEqual(next)
      expect(follower.terms).toEqual([...mine, 5])
    },
  )

  test("a leader never looks below what is known to match", () => {
    const bench = leaderOver([1, 1, 1])
    bench.ack("b", 4)
    bench.takeSent()

    const again = [
      ...bench.receive("b", refusalOf(5, 3, 0, 0)),
      ...bench.receive("b", refusalOf(5, 99, 0, 0)),
    ]

    expect(again).toEqual([])
  })

  // Found by the simulator, seed 7990: a member whose disk was restored from a backup got no new
  // entries until another leader was elected.
  test("a leader sends everything again to a peer that rejects what it had acknowledged", () => {
    const bench = leaderOver([1, 1, 1])
    bench.ack("b", 4)
    bench.takeSent()

    const [again] = bench.receive("b", refusalOf(5, 4, 1, 1))

    expect(again).toMatchObject({ type: "append", prevIndex: 1, prevTerm: 1 })
    bench.ack("b", 4)
    expect(bench.receive("b", refusalOf(5, 3, 0, 0))).toEqual([])
  })

  test("a leader ignores the rejection of an older message", () => {
    const bench = leaderOver([1, 1, 1, 1])
    const first = bench.receive("b", refusalOf(5, 4, 2, 1))

    const repeated = bench.receive("b", refusalOf(5, 4, 2, 1))

    expect(first).toMatchObject([{ prevIndex: 2 }])
    expect(repeated).toEqual([])
  })

  test("a late acknowledgement takes nothing back", () => {
    const bench = leaderOver([1, 1])
    bench.ack("b", 3)
    bench.ack("b", 3)
    bench.propose("x")
    bench.takeSent()

    bench.ack("b", 1)
    bench.ack("b", 0)
    bench.ack("b", 4)

    expect(bench.status.commit).toBe(4)
  })

  test("an acknowledgement beyond the leader's log counts for nothing", () => {
    const bench = leaderOver([1])

    bench.ack("b", 99)

    expect(bench.status.commit).toBe(0)
  })

  // Entries that were acknowledged in an older term may have been overwritten since.
  test("an acknowledgement of an older term counts for nothing", () => {
    const bench = leaderOver([1])

    const answers = bench.receive("b", ackOf(4, 2))

    expect(answers).toEqual([])
    expect(bench.status.commit).toBe(0)
  })

  test("a response of an unknown peer counts for nothing", () => {
    const bench = leaderOver([1])

    const answers = bench.ack("z", 2)

    expect(answers).toEqual([])
    expect(bench.status.commit).toBe(0)
  })

  test("a leader sends one message with entries at a time, and then all that came meanwhile", () => {
    const bench = leaderOver([])
    bench.propose("x")
    bench.propose("y")
    const early = bench.takeSent().filter(({ message }) => message.type === "append")

    const next = bench.ack("b", 1)

    expect(early).toEqual([])
    const told = { prevIndex: 1, entries: [{ id: "x" }, { id: "y" }], commit: 1 }
    expect(next[0]).toMatchObject(told)
  })

  test("a leader sends entries without waiting for the response to a commit notice", () => {
    const bench = leaderOver([], "abcde")
    bench.ack("b", 1)
    const notice = bench.ack("c", 1)

    const effects = bench.propose("x")

    expect(notice.slice(0, 2)).toMatchObject([
      { entries: [], commit: 1 },
      { entries: [], commit: 1 },
    ])
    const told = { message: { prevIndex: 1, commit: 1, entries: [{ id: "x" }] } }
    expect(effects.send).toMatchObject([
      { to: "b", ...told },
      { to: "c", ...told },
    ])
    expect(bench.ack("b", 1)).toEqual([])
    bench.ack("b", 2)
    expect(bench.ack("c", 2)).toContainEqual(appendOf(5, { prevIndex: 2, prevTerm: 5, commit: 2 }))
  })

  test("a leader sends entries without waiting for the response to a heartbeat", () => {
    const bench = leaderOver([])
    bench.ack("b", 1)
    bench.ack("b", 1)
    bench.wake()
    bench.takeSent()

    const effects = bench.propose("x")

    expect(effects.send).toMatchObject([{ to: "b", message: { entries: [{ id: "x" }] } }])
  })

  test("a rejected commit notice to a peer that never got the entries changes nothing", () => {
    const bench = leaderOver([])
    bench.propose("x")
    bench.ack("b", 1)

    const after = bench.receive("c", refusalOf(bench.status.term, 1, 0, 0))

    expect(after).toEqual([])
    expect(bench.ack("c", 1)).toMatchObject([{ prevIndex: 1, entries: [{ id: "x" }], commit: 1 }])
  })

  test("a leader sends no more bytes than allowed, but at least one entry", () => {
    const bench = new Bench({ options: { appendBytesMax: 2 * 65 } })
    bench.becomeLeader()
    for (const id of ["u", "v", "w"]) bench.propose(id)
    bench.step({ type: "propose", id: "big", data: new Uint8Array(5000) })
    bench.takeSent()

    const batches = [1, 3, 4].map((index) => bench.ack("b", index)[0])

    expect(batches).toMatchObject([
      { entries: [{ id: "u" }, { id: "v" }] },
      { entries: [{ id: "w" }] },
      { entries: [{ id: "big" }] },
    ])
  })

  test("a leader asks a silent peer at each heartbeat without entries, and sends them when it answers", () => {
    const bench = leaderOver([1])

    const first = bench.wake().send.filter(({ to }) => to === "b")
    bench.ack("c", 2)
    const second = bench.wake().send.filter(({ to }) => to === "b")
    const resent = bench.ack("b", 1)

    const question = { message: appendOf(5, { prevIndex: 1, prevTerm: 1 }) }
    expect(first).toMatchObject([question])
    expect(second).toMatchObject([{ message: { prevIndex: 1, entries: [], commit: 1 } }])
    expect(resent).toMatchObject([{ prevIndex: 1, entries: [{ type: "noop" }] }])
  })

  test("a leader never names a commit index that its message does not prove", () => {
    const bench = new Bench({ config: "abcde", terms: [1, 1, 1], term: 4 })
    bench.becomeLeader()
    bench.ack("b", 4)
    bench.ack("c", 4)
    bench.takeSent()

    const slow = bench.receive("d", refusalOf(5, 3, 1, 1))
    const beat = bench.wake().send.map(({ message }) => message)

    expect(bench.status.commit).toBe(4)
    expect(slow).toMatchObject([{ prevIndex: 1, commit: 4, entries: { length: 3 } }])
    for (const message of [...slow, ...beat]) {
      if (message.type !== "append") throw new Error(message.type)
      expect(message.commit).toBeLessThanOrEqual(message.prevIndex + message.entries.length)
    }
    expect(beat).toMatchObject([{ commit: 4 }, { commit: 4 }, { commit: 1 }, { commit: 3 }])
  })

  // etcd testdata/lagging_commit: if the message with the commit index is lost, the follower learns
  // it later without a new proposal.
  test("a follower that missed a commit twice hears of it at the next heartbeat", () => {
    const lab = Lab.of("abc")
    lab.elect("a")
    lab.filter = (_, to, message) =>
      !(to === "c" && message.type === "append" && message.commit === 2)
    lab.at("a").propose("x")
    lab.deliverAll()
    const missed = lab.at("c").status.commit

    lab.recover()
    lab.passTime(ELECTION_MS)

    expect(missed).toBe(1)
    expect(lab.at("c").status.commit).toBe(2)
  })

  test("an idle leader has its followers confirm the commit index once, and falls silent", () => {
    const lab = Lab.of("abc")
    lab.elect("a")
    lab.deliverAll()
    const before = lab.delivered

    lab.passTime(3000)

    expect(lab.at("b").status.commit).toBe(1)
    expect(lab.delivered - before).toBe(0)
  })

  test("a learner gets every entry and does not count for a commit", () => {
    const bench = new Bench({ config: "abc+d" })
    bench.becomeLeader()

    bench.ack("d", 1)
    const alone = bench.status.commit
    bench.ack("b", 1)
    const told = bench.takeSent().filter(({ to }) => to === "d")

    expect(alone).toBe(0)
    expect(bench.status.commit).toBe(1)
    expect(told.at(-1)?.message).toMatchObject({ type: "append", commit: 1 })
  })
})

describe("hints of the transport", () => {
  test("a peer that reconnects is sent entries at once", () => {
    const bench = leaderOver([])
    bench.ack("c", 1)
    bench.takeSent()

    bench.step({ type: "peer", id: "b", up: false })
    const effects = bench.step({ type: "peer", id: "b", up: true })

    expect(effects.send).toMatchObject([{ to: "b", message: { prevIndex: 0, commit: 1 } }])
  })

  test("a follower whose leader is unreachable neither campaigns nor stays loyal", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))

    bench.step({ type: "peer", id: "b", up: false })

    expect(bench.status).toMatchObject({ role: "follower", leader: "b", term: 1, quorum: true })
    expect(bench.nextWakeAt).toBeNull()
    expect(bench.receive("c", voteOf(2))).toEqual([grantOf(2)])
  })

  test("a follower that reaches no majority has no leader, and reports that there is no quorum", () => {
    const bench = new Bench()
    bench.receive("b", appendOf(1))

    for (const id of "cb") bench.step({ type: "peer", id, up: false })

    expect(bench.status).toMatchObject({ leader: null, quorum: false })
    expect(bench.nextWakeAt).toBeNull()
  })

  test("a hint of the transport about the node itself or an unknown peer changes nothing", () => {
    const bench = leaderOver([])

    const effects = ["a", "z"].map((id) => bench.step({ type: "peer", id, up: false }))
    effects.push(...["a", "z"].map((id) => bench.step({ type: "peer", id, up: true })))

    expect(effects.flatMap(({ send }) => send)).toEqual([])
    expect(bench.status).toMatchObject({ role: "leader", leader: "a" })
  })
})
