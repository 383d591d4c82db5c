// @module-tag full

// How many messages a refresh costs as the cluster grows. The benchmark `scale` has the figures for
// a hundred members.

import { expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

/** After this time all members know who has which token, and there were few heartbeats. */
const TOLD_MS = 200

/** Returns the messages of one refresh, per member. */
async function costOf(learners: number): Promise<number> {
  const cluster = await Scenario.loggedIn({ members: 7, learners, real: false })
  await cluster.runFor(2_000)
  const sent = cluster.world.network.counts.sent

  cluster.demand(1, true)
  await cluster.until("all have it", () => cluster.all("1.2"))
  await cluster.runFor(TOLD_MS)

  return (cluster.world.network.counts.sent - sent) / cluster.members.length
}

test("the messages of a refresh grow linearly with the number of members", async () => {
  expect((await costOf(43)) / (await costOf(13))).toBeLessThan(1.3)
})
