// A member asks for the refresh lock, and does not get it.

import { expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

test("a leader that asked for a refresh lock while it was disconnected can refresh later", async () => {
  const cluster = await Scenario.loggedIn()
  const { members, world } = cluster
  const lead = members.findIndex(({ id }) => id === cluster.status(0).leader)
  const others = members.filter(({ at }) => at !== lead)
  cluster.demand(lead, true)
  await cluster.until("all have the next pair", () => cluster.all("1.2"))
  await cluster.runFor(1_000)
  world.network.partition([[cluster.at(lead).status().leader ?? ""], others.map(({ id }) => id)])
  cluster.demand(lead, true)
  await cluster.runFor(30_000)
  cluster.demand((lead + 1) % 3, true)
  await cluster.runFor(10_000)
  world.network.heal()
  await cluster.until("all have the others' pair", () => cluster.all("1.3"))

  for (const member of others) member.crash()
  for (const member of others) member.start()
  await cluster.runFor(5_000)
  cluster.demand(lead, true)

  await cluster.until("all have the next pair", () => cluster.all("1.4"))
  expect(world.server.counts).toMatchObject({ refreshes: 3, sentTwice: 0 })
})
