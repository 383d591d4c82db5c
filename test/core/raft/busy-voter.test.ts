// An election that waits for a voter with a slow disk, which is what a storage witness is.

import { expect, test } from "vitest"

import { Bench, ELECTION_MS, grantOf, HEARTBEAT_MS, voteOf } from "../../helpers/raft/lab.ts"

/** Returns the node `a` as a candidate in term 1. */
function candidate(config: string): Bench {
  const bench = new Bench({ config })
  bench.timeOut()
  for (const id of "bs") bench.receive(id, grantOf(1, { pre: true }))
  expect(bench.status).toMatchObject({ role: "candidate", term: 1 })
  bench.takeSent()
  return bench
}

/** Lets time pass as the driver would, while `busy` waits for its disk. */
function pass(bench: Bench, ms: number, busy?: string): void {
  for (const endsAt = bench.now + ms; bench.now < endsAt;) {
    bench.now += HEARTBEAT_MS
    if ((bench.nextWakeAt ?? Infinity) <= bench.now) bench.step({ type: "wake" })
    if (busy !== undefined) bench.step({ type: "peer-busy", id: busy })
  }
}

test("a candidate stays in its term while a voter that it needs is writing", () => {
  const bench = candidate("abss")
  bench.receive("b", grantOf(1))

  pass(bench, 20 * ELECTION_MS, "s")
  bench.receive("s", grantOf(1))

  expect(bench.status).toMatchObject({ role: "leader", term: 1 })
})

test("it then asks the other voters again, and wins as soon as they are enough", () => {
  const bench = candidate("abs")

  pass(bench, 3 * ELECTION_MS, "s")

  const sent = bench.takeSent()
  expect(new Set(sent.map(({ to }) => to))).toEqual(new Set("b"))
  expect(sent.at(-1)?.message).toEqual(voteOf(1))
  expect(bench.status.role).toBe("candidate")
  bench.receive("b", grantOf(1))
  expect(bench.status.role).toBe("leader")
})

test("the repeated request keeps a voter from campaigning", () => {
  const voter = new Bench({ id: "b", config: "abss" })

  for (let round = 0; round < 20; round += 1) {
    expect(voter.receive("a", voteOf(1))).toEqual([grantOf(1)])
    pass(voter, HEARTBEAT_MS)
  }

  expect(voter.status).toMatchObject({ role: "follower", term: 1 })
})

test("a split vote of voters that are a quorum by themselves doesn't wait for a busy one", () => {
  const bench = candidate("abs")
  bench.receive("b", grantOf(1, { granted: false }))

  pass(bench, 2 * ELECTION_MS, "s")

  expect(bench.status.role).toBe("pre-candidate")
})

test("a busy learner delays no election", () => {
  const bench = candidate("abc+s")

  pass(bench, 2 * ELECTION_MS, "s")

  expect(bench.status.role).toBe("pre-candidate")
})

test("the next attempt follows within two heartbeats if the write fails", () => {
  const bench = candidate("abss")
  pass(bench, 3 * ELECTION_MS, "s")

  pass(bench, 2 * HEARTBEAT_MS)

  expect(bench.status.role).toBe("pre-candidate")
})
