// The server keeps its refresh token in one response and replaces it in another. The log has the
// first token, but only the second one works.

import { expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

/** The first holder is cut off. The response to the second one takes `slowMs`. */
async function keptAndThenReplaced(slowMs: number) {
  const cluster = await Scenario.loggedIn({ policy: { type: "reject" }, lifetimeSeconds: 3_000 })
  const { network, server } = cluster.world
  const ids = cluster.members.map(({ id }) => id)
  server.setFaults({ keepsToken: true })
  cluster.world.setRoute({ slowMs: 1_000 })
  cluster.demand(0, true)
  await cluster.until("the server has kept it", () => server.counts.refreshes === 1)
  network.partition([ids.slice(0, 1), ids.slice(1)])
  server.setFaults({ keepsToken: false })
  cluster.world.setRoute({ slowMs })
  cluster.demand(1, true)
  await cluster.until("the server has changed it", () => server.counts.refreshes === 2, 600_000)
  return cluster
}

/** Returns what the server has seen once the log has the new token, and has refreshed it. */
async function afterNextRefresh(cluster: Scenario) {
  await cluster.until("the second one follows it", () => cluster.all("1.3"), 120_000)
  cluster.world.setRoute({ slowMs: 0 })
  cluster.demand(0, true)
  await cluster.until("the login goes on", () => cluster.all("1.4"), 300_000)
  return cluster.world.server.counts
}

test("after a server kept the refresh token once, the pair with its new token is still found", async () => {
  const cluster = await keptAndThenReplaced(1_000)
  const second = cluster.members.find(({ carrying }) => carrying)
  second?.crash()
  await cluster.runFor(5_000)

  cluster.world.network.heal()
  await cluster.until("the first answer is in the log", () => cluster.all("1.2"), 120_000)
  second?.start()

  expect(await afterNextRefresh(cluster)).toMatchObject({ refreshes: 3, rejected: 0 })
})

test("a new refresh token that arrives after the log has the kept one replaces it", async () => {
  const cluster = await keptAndThenReplaced(60_000)

  cluster.world.network.heal()
  await cluster.until("the first answer is in the log", () => cluster.all("1.2"), 40_000)

  expect(await afterNextRefresh(cluster)).toMatchObject({ refreshes: 3, rejected: 0 })
})

test("a late refresh token from a request without the lock replaces the kept one too", async () => {
  const cluster = await Scenario.loggedIn({ fallback: "eager", lifetimeSeconds: 3_000 })
  const { network, server } = cluster.world
  const ids = cluster.members.map(({ id }) => id)
  network.partition([ids.slice(0, 1), ids.slice(1)])
  server.setFaults({ keepsToken: true })
  await cluster.refresh(1)
  server.setFaults({ keepsToken: false })
  cluster.world.setRoute({ slowMs: 60_000 })
  cluster.demand(0, true)
  await cluster.until("the server has changed it", () => server.counts.refreshes === 2, 600_000)

  network.heal()
  await cluster.until("the first answer is in the log", () => cluster.all("1.2"), 40_000)

  expect(await afterNextRefresh(cluster)).toMatchObject({ refreshes: 3, rejected: 0 })
})
