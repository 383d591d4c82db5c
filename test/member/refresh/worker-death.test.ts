// A refresh worker dies as it records its response, and its application lives on.

import { describe, expect, test } from "vitest"

import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const POLICIES: readonly ReplayPolicy[] = [
  { type: "strict" },
  { type: "confirm" },
  { type: "grace", windowSeconds: 60, answers: "new" },
  { type: "reject" },
  { type: "multi-use" },
  { type: "idempotent" },
]

/**
 * The next write of this member's disk is the record of the response. The refresh worker dies right
 * after it.
 */
async function dieBehindTheRecord(cluster: Scenario, at: number): Promise<void> {
  cluster.world.setRoute({ slowMs: 1_000, long: 1 })
  await cluster.until("the server has answered", () => cluster.world.server.counts.refreshes === 1)
  // By then the application has written everything that it still had to write.
  await cluster.runFor(500)
  cluster.member(at).disk.plan(1, { type: "crash", written: true })
}

// Found by the model. The application reported a doubt without reading the journal, and sent the
// token again.
describe("a refresh worker that dies after it has recorded the response", () => {
  test.each(POLICIES)(
    "a refresh worker that dies after recording the response under a refresh lock ($type) costs no second request",
    async (policy) => {
      const cluster = await Scenario.loggedIn({
        policy,
        lastResort: "resend",
        lifetimeSeconds: 300,
      })
      cluster.demand(0, true)
      await dieBehindTheRecord(cluster, 0)

      await cluster.until("all have its pair", () => cluster.all("1.2"))

      expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0, revoked: 0 })
    },
  )

  test("a refresh worker that dies after recording the response without a quorum costs no second request", async () => {
    const cluster = await Scenario.loggedIn({ policy: { type: "multi-use" }, lifetimeSeconds: 300 })
    for (const at of [1, 2]) cluster.member(at).crash()
    await cluster.runFor(10_000)
    cluster.demand(0, true)
    await dieBehindTheRecord(cluster, 0)

    await cluster.until("it has the pair", () => cluster.all("1.2"))

    expect(cluster.world.server.counts.posts).toBe(1)
  })
})

test("a response that only the application has survives its crash without a quorum", async () => {
  const cluster = await Scenario.loggedIn({ policy: { type: "strict" }, lifetimeSeconds: 300 })
  // A leader would have the pair in its own log.
  const holder = cluster.members.find(({ id }) => id !== cluster.status(0).leader)!
  cluster.world.setRoute({ slowMs: 5_000 })
  cluster.demand(holder.at, true)
  await cluster.until("the server has answered", () => cluster.world.server.counts.refreshes === 1)
  for (const member of cluster.members) if (member !== holder) member.crash()
  await cluster.runFor(4_500)
  // The application saves the server's time first. The next write is the record of the response.
  holder.disk.plan(2, { type: "crash", written: false })
  await cluster.runFor(30_000)
  expect(holder.coordinator?.token()?.generation).toBe(2)

  holder.crash()
  for (const member of cluster.members) member.start()

  await cluster.until("all have its pair", () => cluster.all("1.2"))
  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})
