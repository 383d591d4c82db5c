// A login that isn't used for weeks. Few refreshes keep it alive, and in the end the member stops
// refreshing it.

import { expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const DAY = 86_400_000

test("an unused login is refreshed once per lifetime of its refresh token, and no more after 30 days", async () => {
  const cluster = await Scenario.loggedIn()
  const { server } = cluster.world

  await cluster.runFor(4 * DAY)
  expect(server.counts.posts).toBe(0)
  await cluster.runFor(2 * DAY)
  expect(server.counts.posts).toBe(1)
  await cluster.runFor(24 * DAY)
  const renewals = server.counts.posts
  expect(renewals).toBeGreaterThanOrEqual(5)
  expect(renewals).toBeLessThanOrEqual(7)
  await cluster.runFor(60 * DAY)

  expect(server.counts).toMatchObject({ posts: renewals, refreshes: renewals, sentTwice: 0 })
  expect(cluster.stages()).toEqual(Array(3).fill("ready"))
})

test("one use of the token causes one refresh, not a refresh per lifetime", async () => {
  const cluster = await Scenario.loggedIn()

  cluster.at(0).used()
  await cluster.runFor(DAY)

  expect(cluster.heads()).toEqual(["1.2", "1.2", "1.2"])
})

// Found by counting messages. The member kept searching for a quorum day and night, although no
// caller needed one.
test("a member without a quorum seldom retries an unused login, and retries at once for a caller", async () => {
  const cluster = await Scenario.loggedIn()
  for (const at of [1, 2]) cluster.member(at).crash()
  await cluster.runFor(6 * DAY)
  const endMs = cluster.nowMs + DAY
  let events = 0

  while ((cluster.world.scheduler.nextAtMs() ?? Infinity) <= endMs) {
    await cluster.world.step()
    events += 1
  }

  expect(events).toBeGreaterThan(0)
  expect(events).toBeLessThan(1_000)
  cluster.demand(0)
  cluster.member(1).start()
  await cluster.until("the caller has a token", () => cluster.all("1.2"), 90_000)
})
