import { expect, test } from "vitest"

import { refreshTokenOf } from "../../../cluster/simulate/world/server.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

test("a pair that has replaced the log's is kept although a later attempt has failed", async () => {
  const policy = { type: "grace", windowSeconds: 30, answers: "new" } as const
  const cluster = await Scenario.loggedIn({ policy, fallback: "eager", real: false })
  const { network, server } = cluster.world
  const ids = cluster.members.map(({ id }) => id)
  network.partition([ids.slice(0, 1), ids.slice(1)])
  for (const at of [1, 0]) {
    cluster.demand(at, true)
    await cluster.runFor(10_000)
  }
  expect(server.counts).toMatchObject({ refreshes: 2, sentTwice: 1 })
  server.setFaults({ throttled: true, retryAfterSeconds: 300 })
  cluster.demand(1, true)
  await cluster.until("the log has the failure", () => cluster.state(1).retry !== null, 300_000)
  server.setFaults({ throttled: false })
  // After this many entries, the absent member gets the pair and the failure in one snapshot.
  const settings = { ...cluster.settings(), clientAuthentication: "client_secret_post" } as const
  for (let entries = 0; entries < 40; entries += 1)
    await cluster.finish(cluster.at(1).configure(settings, `secret ${entries}`))

  network.heal()
  await cluster.runFor(10 * 60_000)

  const tokens = cluster.running.map((one) => refreshTokenOf(one.token()?.accessToken ?? ""))
  expect(server.counts.revoked).toBe(0)
  expect(new Set(tokens)).toEqual(new Set([server.currentOf(1)]))
})

test("an older response doesn't replace a pair that was carried over a recovery", async () => {
  const policy = { type: "grace", windowSeconds: 30, answers: "new" } as const
  const cluster = await Scenario.loggedIn({ members: 5, policy, fallback: "eager", real: false })
  const { network, server } = cluster.world
  const ids = cluster.members.map(({ id }) => id)
  cluster.demand(1, true)
  await cluster.runFor(60_000)
  cluster.member(4).crash()
  network.partition([ids.slice(0, 1), ids.slice(1)])
  for (const at of [0, 1]) {
    cluster.demand(at, true)
    await cluster.runFor(10_000)
  }
  expect(server.counts).toMatchObject({ refreshes: 3, sentTwice: 1 })
  for (const member of cluster.members) member.crash()
  network.heal()
  cluster.member(4).start()
  await cluster.finish(cluster.at(4).recover(false))

  for (const at of [1, 0]) {
    cluster.member(at).start()
    await cluster.runFor(60_000)
  }

  const tokens = cluster.running.map((one) => refreshTokenOf(one.token()?.accessToken ?? ""))
  expect(new Set(tokens)).toEqual(new Set([server.currentOf(1)]))
})
