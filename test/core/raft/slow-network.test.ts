// The election timeout adapts, so that a cluster also elects a leader, and keeps it, on a slow
// network and on busy machines.

import { expect, test } from "vitest"

import { seededRandom } from "../../../src/core/base/random.ts"
import { DEFAULT_RAFT_TIMING } from "../../../src/core/raft/pacing.ts"
import { Cluster } from "../../helpers/raft/cluster.ts"

/** Proposes again and again until an entry is committed. @returns how long that took, in ms. */
function commit(cluster: Cluster, name: string): number {
  const startedAt = cluster.now
  for (let attempt = 0; cluster.now < startedAt + 600_000; attempt += 1) {
    const id = `${name}.${attempt}`
    const node = cluster.nodes[attempt % cluster.nodes.length]
    if (node !== undefined) cluster.propose(node, id)
    const result = () => cluster.proposals.get(id)?.result ?? null
    while (result() === null) cluster.runUntil(cluster.now + 50)
    if (result() === "committed") return cluster.now - startedAt
    cluster.runUntil(cluster.now + 100)
  }
  return Infinity
}

test.each([
  { voters: "abc", oneWayMs: [100, 100], writeMs: 0, firstMs: 5_000, laterMs: 1_000 },
  { voters: "abc", oneWayMs: [600, 600], writeMs: 0, firstMs: 15_000, laterMs: 5_000 },
  { voters: "abc", oneWayMs: [1_500, 1_500], writeMs: 0, firstMs: 60_000, laterMs: 15_000 },
  { voters: "abc", oneWayMs: [3_000, 3_000], writeMs: 0, firstMs: 120_000, laterMs: 60_000 },
  { voters: "abc", oneWayMs: [100, 3_000], writeMs: 0, firstMs: 120_000, laterMs: 60_000 },
  { voters: "abcde", oneWayMs: [600, 600], writeMs: 300, firstMs: 30_000, laterMs: 15_000 },
  { voters: "abcde", oneWayMs: [3_000, 3_000], writeMs: 300, firstMs: 150_000, laterMs: 100_000 },
])(
  "$voters.length voters with $oneWayMs ms one way and writes of up to $writeMs ms commit within $firstMs ms, and later within $laterMs ms",
  ({ firstMs, laterMs, oneWayMs: [latencyMsMin = 0, latencyMsMax = 0], voters, writeMs }) => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const ids = voters.split("")
      const random = seededRandom(seed)
      const cluster = new Cluster(
        ids,
        { voters: ids, learners: [] },
        DEFAULT_RAFT_TIMING,
        random,
        false,
      )
      Object.assign(cluster.faults, { latencyMsMin, latencyMsMax, writeMsMax: writeMs })

      expect(commit(cluster, "first"), `seed ${seed}`).toBeLessThan(firstMs)
      for (let round = 0; round < 5; round += 1) {
        cluster.runUntil(cluster.now + 30_000 * random())
        expect(commit(cluster, `later${round}`), `seed ${seed}`).toBeLessThan(laterMs)
      }

      // When the network is fast again, a leader that vanishes is replaced as quickly as before.
      Object.assign(cluster.faults, { latencyMsMin: 1, latencyMsMax: 3, writeMsMax: 2 })
      cluster.runUntil(cluster.now + 60_000)
      for (let round = 0; round < 10; round += 1) commit(cluster, `fast${round}`)
      const leader = cluster.nodes.find((node) => cluster.status(node)?.role === "leader")
      if (leader !== undefined) cluster.sides = new Map([[leader.id, 1]])
      expect(commit(cluster, "without the leader"), `seed ${seed}`).toBeLessThan(20_000)
    }
  },
)

test("a follower that has stored an entry keeps its leader while a slow disk delays the commit", () => {
  const ids = ["a", "b"]
  const config = { voters: ids, learners: [] }
  const cluster = new Cluster(ids, config, DEFAULT_RAFT_TIMING, seededRandom(1), false)
  commit(cluster, "first")
  const leader = cluster.nodes.find((node) => cluster.status(node)?.role === "leader")!
  const { term } = cluster.status(leader)!
  Object.assign(cluster.faults, { slowDisk: leader.id, writeMsMax: 400 })

  for (let round = 0; round < 10; round += 1) commit(cluster, `slow${round}`)

  expect(cluster.status(leader)).toMatchObject({ role: "leader", term })
})
