// A member lies about the term (attack 10). The others don't follow it to terms that are too high.

import { expect, test } from "vitest"
import { TERM_MAX } from "../../../src/core/raft/sanity.ts"
import { createTermValidator } from "../../../src/member/raft/runner.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

test("a member that claims the highest possible term does not stop elections", async () => {
  const cluster = await Scenario.loggedIn()
  const liar = cluster.member(2)
  liar.crash()
  cluster.waive(1, "the test forges Raft messages")
  const transport = cluster.world.network.transport(liar.id)
  await transport.start({ message: () => {}, peer: () => {} })
  await cluster.runFor(1_000)
  const nothing = { prevIndex: 0, prevTerm: 0, entries: [], commit: 0 } as const
  const message = { type: "append", term: TERM_MAX, ...nothing } as const
  for (const at of [0, 1]) transport.send(cluster.member(at).id, { type: "raft", message })
  await cluster.runFor(1_000)
  await transport.close()

  const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
  cluster.member(leader).crash()
  cluster.member(leader).start()
  cluster.demand(0)

  await cluster.until("the login goes on", () => cluster.all("1.2"))
  expect(cluster.raft(0).term).toBeLessThan(100)
})

test("a far higher term is accepted at once, and a second one only after a minute", () => {
  let nowMs = 5
  const accepts = createTermValidator({ nowMs: () => nowMs }, () => 3)

  expect(accepts(500_000_000, () => true)).toBe(true)
  expect(accepts(500_000_900, () => true)).toBe(true)
  expect(accepts(500_900_000, () => true)).toBe(false)
  nowMs += 60_000
  expect(accepts(500_900_000, () => true)).toBe(true)
  expect(accepts(7, () => false)).toBe(true)
})

test("a learner that keeps raising the term does not keep the others from refreshing", async () => {
  const cluster = await Scenario.loggedIn()
  const liar = cluster.member(await cluster.admit(0, "witness"))
  await cluster.runFor(5_000)
  liar.crash()
  cluster.waive(1, "the test forges Raft messages")
  const transport = cluster.world.network.transport(liar.id)
  await transport.start({ message: () => {}, peer: () => {} })
  await cluster.runFor(1_000)
  const { scheduler } = cluster.world
  const lie = (): void => {
    const term = Math.max(...[0, 1, 2].map((at) => cluster.raft(at).term)) + 1
    for (const { id } of cluster.members) {
      transport.send(id, { type: "raft", message: { type: "call", term } })
    }
    scheduler.schedule(cluster.nowMs + 5, lie)
  }
  lie()

  cluster.demand(0, true)

  await cluster.until("they refresh", () => cluster.all("1.2"))
  expect(cluster.raft(0).term).toBeLessThan(10)
})
