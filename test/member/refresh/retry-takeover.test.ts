// A request that the server has not processed uses up neither a takeover nor `fallback: "eager"`.

import { describe, expect, test } from "vitest"

import { Scenario, type ScenarioOptions } from "../../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000

async function withoutQuorum(options: ScenarioOptions = {}): Promise<Scenario> {
  const cluster = await Scenario.loggedIn(options)
  for (const at of [1, 2]) cluster.member(at).crash()
  await cluster.runFor(10_000)
  return cluster
}

/** Each returns a cluster whose member 0 sends its token only because the user accepts the risk. */
const SITUATIONS: Readonly<Record<string, () => Promise<Scenario>>> = {
  "without a quorum": withoutQuorum,
  "of a lock in doubt": async () => {
    const cluster = await Scenario.loggedIn({ members: 1, lastResort: "ask" })
    cluster.world.setRoute({ requestLost: 1 })
    cluster.demand(0, true)
    await cluster.runFor(3 * MINUTE_MS)
    cluster.world.setRoute({ requestLost: 0 })
    return cluster
  },
  "on a moved disk": async () => {
    const cluster = await Scenario.loggedIn({ members: 1 })
    cluster.member(0).restore(cluster.member(0).disk.image(), false, true)
    cluster.member(0).start()
    await cluster.runFor(MINUTE_MS)
    return cluster
  },
}

describe.each(Object.entries(SITUATIONS))("a takeover %s", (_, situation) => {
  test.each(["throttled", "unavailable"])(
    "obeys Retry-After and tries again if the server is %s",
    async (fault) => {
      const cluster = await situation()
      const { server } = cluster.world
      server.setFaults({ [fault]: true, retryAfterSeconds: 200 })
      await cluster.at(0).takeOver(false)
      await cluster.runFor(390_000)
      expect(server.counts.posts).toBe(2)

      server.setFaults({ [fault]: false })

      await cluster.until("it has refreshed", () => cluster.all("1.2"), MINUTE_MS)
      expect(server.counts).toMatchObject({ posts: 3, sentTwice: 0 })
    },
  )

  test("is used up by a request whose response is lost", async () => {
    const cluster = await situation()
    const { server } = cluster.world
    server.setFaults({ throttled: true, retryAfterSeconds: 5 })
    await cluster.at(0).takeOver(false)
    await cluster.runFor(2_000)
    server.setFaults({ throttled: false })
    cluster.world.setRoute({ replyLost: 1 })

    await cluster.runFor(30 * MINUTE_MS)

    expect(server.counts).toMatchObject({ posts: 2, refreshes: 1, revoked: 0 })
  })

  test.each([
    [20_000, 1],
    [5 * MINUTE_MS, 0],
  ])("after the server was unreachable for %i ms, refreshes %i times", async (ms, refreshes) => {
    const cluster = await situation()
    cluster.world.setRoute({ refused: 1 })
    await cluster.at(0).takeOver(false)
    await cluster.runFor(ms)
    cluster.world.setRoute({ refused: 0 })

    await cluster.runFor(5 * MINUTE_MS)

    expect(cluster.world.server.counts.refreshes).toBe(refreshes)
  })
})

test("an eager member backs off and tries again after a 503", async () => {
  const cluster = await withoutQuorum({ fallback: "eager" })
  const { server } = cluster.world
  server.setFaults({ unavailable: true, retryAfterSeconds: 30 })
  cluster.demand(0, true)
  await cluster.runFor(25_000)
  expect(server.counts.posts).toBe(1)

  server.setFaults({ unavailable: false })

  await cluster.until("it has refreshed", () => cluster.all("1.2"))
})

test("an eager member does not repeat a request with an unknown outcome after a restart", async () => {
  const cluster = await withoutQuorum({ fallback: "eager" })
  cluster.world.setRoute({ replyLost: 1 })
  cluster.demand(0, true)
  await cluster.runFor(5 * MINUTE_MS)
  cluster.member(0).crash()
  cluster.member(0).start()

  cluster.demand(0, true)
  await cluster.runFor(10 * MINUTE_MS)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})
