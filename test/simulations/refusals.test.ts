// Some servers reject a refresh although nothing is wrong with the refresh token. No login may be
// lost because of that.

import { describe, expect, test } from "vitest"

import { apiOf, simulatedServer } from "../../cluster/simulate/world/server.ts"
import type { TokenTarget } from "../../src/core/oauth/targets.ts"
import { tokenFor } from "../../src/core/ports/coordinator.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { Apart } from "./storage-household.ts"

const HOUR_MS = 3_600_000
const LIFE_SECONDS = 600

/** Users use each device every minute for `ms`, and nobody forces a refresh. */
async function useFor(cluster: Scenario, ms: number): Promise<void> {
  const endMs = cluster.nowMs + ms
  while (cluster.nowMs < endMs) {
    for (const at of cluster.members.keys()) {
      cluster.at(at).used()
      if ((cluster.status(at).expiresAt ?? 0) <= cluster.member(at).wallMs()) cluster.demand(at)
    }
    await cluster.runFor(60_000)
  }
}

describe("a server that rejects a network", () => {
  test("a login that is used in a rejected network causes ten requests, then one a day, and continues in another network", async () => {
    const cluster = await Scenario.loggedIn({ members: 1, lifetimeSeconds: LIFE_SECONDS })
    const { server } = cluster.world
    server.setFaults({ refusedPlaces: ["cafe1"] })
    cluster.member(0).place = "cafe1"

    await useFor(cluster, 12 * HOUR_MS)

    expect(server.counts.posts).toBe(10)
    expect(cluster.stages()).toEqual(["connecting refused_place_ip_restricted"])
    const lastMs = cluster.status(0).nextAttemptAt ?? 0
    await useFor(cluster, 24 * HOUR_MS)
    expect([server.counts.posts, cluster.status(0).nextAttemptAt]).toEqual([
      11,
      expect.closeTo(lastMs + 24 * HOUR_MS, -5),
    ])
    cluster.member(0).place = "offic"
    cluster.at(0).resume()
    await cluster.until("it has the next token", () => cluster.all("1.2"))
  })

  test("rejections are still counted after every device has restarted", async () => {
    const cluster = await Scenario.loggedIn({ members: 3, lifetimeSeconds: LIFE_SECONDS })
    const { server } = cluster.world
    server.setFaults({ refusedPlaces: ["home1"] })

    for (let times = 0; times < 12; times += 1) {
      await useFor(cluster, HOUR_MS)
      for (const member of cluster.members) {
        member.crashMachine()
        member.start()
      }
      await cluster.runFor(30_000)
    }

    expect(server.counts.posts).toBeLessThanOrEqual(10)
    expect(cluster.all("1.1")).toBe(true)
  })

  test("a device in another network refreshes at once for the devices that are rejected", async () => {
    const cluster = await Scenario.loggedIn({ members: 3, lifetimeSeconds: LIFE_SECONDS })
    const { server } = cluster.world
    server.setFaults({ refusedPlaces: ["cafe1"] })
    for (const at of [0, 1]) cluster.member(at).place = "cafe1"

    cluster.demand(0)
    await cluster.until("all have the next token", () => cluster.all("1.2"))

    expect(server.counts).toMatchObject({ posts: 2, refreshes: 1, rejected: 0 })
  })

  test.for([
    ["has expired", 2 * HOUR_MS],
    ["was rejected by an API", 0],
  ] as const)(
    "a token that %s is replaced a minute later, also after a restart",
    async ([, ms]) => {
      const apart = await Apart.paired()
      const { home, laptop, storage } = apart
      await apart.open(laptop)
      const { accessToken: rejected } = await home.getToken(laptop)
      apart.off(laptop)
      await home.runFor(ms)
      home.world.server.setFaults({ refusedPlaces: [laptop.member.place] })
      await apart.open(laptop)
      await expect(home.getToken(laptop, { rejected })).rejects.toThrow(/ip_restricted/)
      await home.runFor(5_000)
      apart.off(laptop)
      home.world.server.setFaults({ refusedPlaces: [] })
      await home.runFor(60_000)
      await apart.open(laptop)
      await home.runFor(60_000)
      storage.callMs = 1_000

      expect((await home.getToken(laptop, { rejected })).accessToken).not.toBe(rejected)
    },
  )

  test("a device that is apart gets the token that another network has brought", async () => {
    const apart = await Apart.paired()
    const { desk, home, laptop } = apart
    await home.runFor(2 * HOUR_MS)
    laptop.member.place = "cafe1"
    home.world.server.setFaults({ refusedPlaces: ["cafe1"] })
    await apart.open(laptop)
    expect(await apart.getsToken(laptop)).toBe(false)
    await home.runFor(5 * 60_000)
    await apart.open(desk)
    expect(await apart.getsToken(desk)).toBe(true)
    apart.storage.callMs = 1_000

    expect(await apart.getsToken(laptop)).toBe(true)
  })

  test("a local fallback is retried after a minute", async () => {
    const cluster = await Scenario.loggedIn({ policy: { type: "multi-use" } })
    const { server } = cluster.world
    for (const at of [1, 2]) cluster.member(at).crashMachine()
    server.setFaults({ refusedPlaces: ["home1"] })
    cluster.demand(0)

    await cluster.runFor(200_000)

    expect(server.counts.posts).toBe(2)
  })

  test("a user can force another attempt after the access token has expired", async () => {
    const cluster = await Scenario.loggedIn({ members: 1, lifetimeSeconds: LIFE_SECONDS })
    const { server } = cluster.world
    server.setFaults({ refusedPlaces: ["home1"] })
    await useFor(cluster, 12 * HOUR_MS)
    server.setFaults({ refusedPlaces: [] })

    cluster.demand(0, true)
    await cluster.until("it has the next token", () => cluster.all("1.2"))

    expect(server.counts.refreshes).toBe(1)
  })
})

test("a server that gives no new token before the last one expires rejects one refresh, and none after that", async () => {
  const cluster = await Scenario.loggedIn({ members: 2, lifetimeSeconds: LIFE_SECONDS })
  const { server } = cluster.world
  server.setFaults({ refusesEarly: true })

  await useFor(cluster, 2 * HOUR_MS)

  const { posts, refreshes } = server.counts
  expect([posts - refreshes, refreshes > 8]).toEqual([1, true])
  expect(cluster.stages()).toEqual(["ready", "ready"])
})

test("a server that gives no early token serves every API in turn, however often one of them is used", async () => {
  const apis = [{ resource: "https://notes.example" }, { resource: "https://photos.example" }]
  const cluster = await Scenario.loggedIn({ members: 2, lifetimeSeconds: LIFE_SECONDS })
  await cluster.login(0, { targets: apis })
  await cluster.until("all have the login", () => cluster.all("2.1"))
  cluster.world.server.setFaults({ refusesEarly: true })
  const has = (target: TokenTarget): boolean =>
    apiOf(tokenFor(cluster.at(1).token(), target)?.accessToken ?? "") !== null

  for (const target of apis) {
    cluster.at(1).demand({ epoch: 2, generation: 0, force: false, target })
    await useFor(cluster, 2 * LIFE_SECONDS * 1_000 + 120_000)
    expect(has(target)).toBe(true)
  }
  await useFor(cluster, HOUR_MS)
  expect(cluster.stages()).toEqual(["ready", "ready"])
})

test("a rate limit with an unknown error code does not end the login", async () => {
  const cluster = await Scenario.loggedIn({ members: 2, lifetimeSeconds: LIFE_SECONDS })
  const { server } = cluster.world
  server.setFaults({ isLimited: true })
  await useFor(cluster, HOUR_MS)
  const { posts } = server.counts

  server.setFaults({ isLimited: false })
  await useFor(cluster, 2 * HOUR_MS)

  expect(posts).toBeLessThanOrEqual(6)
  expect(server.counts.rejected).toBe(0)
  expect(cluster.stages()).toEqual(["ready", "ready"])
})

test("the simulated server keeps a refresh token valid if it rejects it because of the place, the time or a limit", () => {
  const server = simulatedServer({ policy: { type: "strict" }, lifetimeSeconds: 60 })
  const { refreshToken } = server.mint(0)
  const refusals = [{ refusedPlaces: ["cafe1"] }, { refusesEarly: true }, { isLimited: true }]

  for (const faults of refusals) {
    server.setFaults({ refusedPlaces: [], refusesEarly: false, isLimited: false, ...faults })
    const answer = server.post(refreshToken, 1_000, null, "cafe1")
    expect(answer).toMatchObject({ status: 400, isKept: true })
  }
  expect(server.isCurrent(refreshToken)).toBe(true)
})

describe("a takeover after the server has rejected the login permanently", () => {
  /** The server rejects the refresh token permanently. Only one device has sent it. */
  async function ended(): Promise<Scenario> {
    const cluster = await Scenario.loggedIn({ members: 3, lifetimeSeconds: LIFE_SECONDS })
    cluster.waive(7, "the server rejects a token that it still counts as valid")
    cluster.world.server.setFaults({ isWrong: true })
    cluster.demand(0)
    await cluster.until("all know", () =>
      cluster.stages().every((stage) => stage === "relogin invalid_grant"),
    )
    return cluster
  }

  test("if the refresh token works again, a takeover brings the login back on every device", async () => {
    const cluster = await ended()
    cluster.world.server.setFaults({ isWrong: false })

    expect(await cluster.finish(cluster.at(1).takeOver(true))).toEqual({
      type: "risky",
      because: "refused",
      holder: null,
    })
    await cluster.finish(cluster.at(1).takeOver(false))
    await cluster.until("all have the next token", () => cluster.all("1.2"))

    expect(cluster.stages()).toEqual(["ready", "ready", "ready"])
  })

  test("if the refresh token is rejected again, each takeover has sent it only once", async () => {
    const cluster = await ended()
    const { posts } = cluster.world.server.counts

    await cluster.finish(cluster.at(1).takeOver(false))
    await cluster.runFor(600_000)

    expect(cluster.world.server.counts.posts).toBe(posts + 1)
    expect(cluster.stages()[1]).toBe("relogin invalid_grant")
  })
})
