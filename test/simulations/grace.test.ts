// Some servers accept an old refresh token for some time, or always. If a response does not come
// there, the refresh worker sends a second request while it still waits for the first response, and
// the newest pair counts. The tests are simulated, because then every moment can be tried.

import { describe, expect, test } from "vitest"

import { randomBetween, seededRandom } from "../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { TODAY } from "../../cluster/simulate/world/member-release.ts"
import { pick } from "../../cluster/simulate/world/pick.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"

const grace = (windowSeconds: number, answers: "new" | "same" = "new"): ReplayPolicy => ({
  type: "grace",
  windowSeconds,
  answers,
})

interface Refused {
  readonly rejected: number
  readonly revoked: number
}
const NOTHING: Refused = { rejected: 0, revoked: 0 }

async function expired(options: ScenarioOptions): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, ...options })
  await cluster.expire()
  return cluster
}

/** Starts a refresh at member 0. */
async function ask(cluster: Scenario): Promise<void> {
  cluster.demand(0)
  await new Promise((resolve) => setImmediate(resolve))
}

/**
 * Refreshes twice more. This works only if the members have the refresh token that the server
 * accepts next. @returns how often the server has rejected a request or revoked a login so far.
 */
async function refreshed(cluster: Scenario): Promise<Refused> {
  for (let round = 0; round < 2; round += 1) {
    await cluster.expire()
    await cluster.runFor(160_000)
    const before = cluster.heads()[0]
    cluster.demand(0)
    await cluster.until("there is a newer token", () => cluster.heads()[0] !== before, 60_000)
  }
  const { rejected, revoked } = cluster.world.server.counts
  return { rejected, revoked }
}

test.each([
  [grace(10), 3_000],
  [grace(30), 8_000],
  [grace(30, "same"), 8_000],
  [grace(135), 11_000],
  [grace(1_800), 11_000],
  [{ type: "multi-use" }, 11_000],
  [{ type: "idempotent" }, 11_000],
] as const)(
  "under %j a caller gets a token at most %i ms later if a response is lost",
  async (policy, withinMs) => {
    const cluster = await expired({ policy })
    cluster.world.setRoute({ replyLost: 1 })
    await ask(cluster)
    await cluster.until(
      "the server has answered",
      () => cluster.world.server.counts.refreshes === 1,
    )
    cluster.world.setRoute({ replyLost: 0 })

    await cluster.until("there is a token", () => cluster.all("1.2"), withinMs)

    expect(await refreshed(cluster)).toEqual(NOTHING)
  },
)

describe.each([1, 3])("in a cluster of %i", (members) => {
  test.each([grace(30), grace(30, "same"), grace(600), { type: "multi-use" } as const])(
    "a server that always takes 20 s does not end the login under %j",
    async (policy) => {
      const cluster = await expired({ members, policy })
      cluster.world.setRoute({ slowMs: 20_000 })

      expect(await refreshed(cluster)).toEqual(NOTHING)
    },
  )
})

test.each([grace(30), grace(60), grace(600)])(
  "under %j the login continues even if the newest response is lost and only an older one arrives",
  async (policy) => {
    const cluster = await expired({ policy })
    const { world } = cluster
    world.setRoute({ slowMs: 12_000 })
    await ask(cluster)
    await cluster.until("the first request was judged", () => world.server.counts.refreshes === 1)
    world.setRoute({ slowMs: 0, replyLost: 1 })
    await cluster.until("the second request was judged", () => world.server.counts.refreshes === 2)
    world.setRoute({ replyLost: 0 })
    await cluster.until("there is a token", () => cluster.heads()[0] !== "1.1")

    expect(await refreshed(cluster)).toEqual(NOTHING)
  },
)

test("a refresh is in doubt if its worker dies between the second and the third request", async () => {
  const cluster = await expired({ policy: grace(60) })
  const { world } = cluster
  world.setRoute({ replyLost: 1 })
  await ask(cluster)
  await cluster.until("the second request has arrived", () => world.server.counts.posts === 2)
  world.setRoute({ replyLost: 0 })

  cluster.member(0).crashCourier()

  await cluster.until("the refresh is in doubt", () => cluster.status(0).inDoubtSince !== null)
  expect(world.server.counts.posts).toBe(2)
})

test("if the first request arrives late and gets the newest pair, that pair replaces the second request's", async () => {
  const heads = new Set<string | undefined>()
  for (let seed = 1; seed <= 8; seed += 1) {
    const cluster = await expired({ policy: grace(60) })
    const { world } = cluster
    // The request stays in a proxy for up to 30 s.
    Object.assign(world, { lateMs: 30_000, random: seededRandom(seed) })
    world.setRoute({ late: 1 })
    await ask(cluster)
    await cluster.runFor(9_000)
    world.setRoute({ late: 0 })
    await cluster.runFor(30_000)
    heads.add(cluster.heads()[0])

    expect(await refreshed(cluster)).toEqual(NOTHING)
  }

  // The first request reached the server sometimes before the second one, and sometimes after it.
  expect(heads).toEqual(new Set(["1.2", "1.3"]))
})

test.each(Array.from({ length: 30 }, (_, at) => at + 1))(
  "within a grace window the login continues whoever dies during a refresh: seed %i",
  async (seed) => {
    const random = seededRandom(seed)
    const policy = grace(pick(random, [10, 30, 60, 600]), pick(random, ["new", "same"]))
    const cluster = await expired({ policy, members: pick(random, [1, 3]), lastResort: "resend" })
    const { world } = cluster
    world.setRoute(pick(random, [{ replyLost: 1 }, { requestLost: 1 }, { slowMs: 9_000 }]))
    await ask(cluster)
    const dies = randomBetween(random, 0, 15_000)
    await cluster.runFor(Math.min(dies, 2_000))
    world.setRoute({ replyLost: 0, requestLost: 0 })
    await cluster.runFor(Math.max(dies - 2_000, 0))
    cluster.member(0).crash()
    await cluster.runFor(randomBetween(random, 0, 30_000))
    cluster.member(0).start()
    await cluster.until("it has a token again", () => cluster.heads()[0] !== "-")

    expect(await refreshed(cluster)).toEqual(NOTHING)
  },
)

test.each([30, 600])(
  "if a refresh worker is killed before it passes on its response, the member can still use the rest of a grace window of %i s",
  async (windowSeconds) => {
    const cluster = await expired({ policy: grace(windowSeconds) })
    cluster.world.setRoute({ slowMs: 5_000 })
    await ask(cluster)
    await cluster.until("the server has it", () => cluster.world.server.counts.refreshes === 1)
    cluster.world.setRoute({ slowMs: 0 })
    cluster.member(0).crashCourier()

    await cluster.until("there is a token", () => cluster.all("1.2"), 170_000)

    expect(await refreshed(cluster)).toEqual(NOTHING)
  },
)

test("a restarted machine does not know whether a grace window is still open, so it does not send the token again", async () => {
  const cluster = await expired({ policy: grace(600), lastResort: "ask" })
  cluster.world.setRoute({ slowMs: 5_000 })
  await ask(cluster)
  await cluster.until("the server has it", () => cluster.world.server.counts.refreshes === 1)
  cluster.member(0).crashMachine()
  cluster.member(0).start()
  await cluster.until("it has a token again", () => cluster.heads()[0] !== "-")
  await ask(cluster)
  await cluster.runFor(580_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

// The simulator found this with seed 52156.
test.each([1, 2])(
  "after a new login, the old refresh token is not sent again (requests before: %i)",
  async (sent) => {
    const cluster = await expired({ policy: grace(60) })
    cluster.world.setRoute({ replyLost: 1 })
    await ask(cluster)
    await cluster.until("it was sent", () => cluster.world.server.counts.posts === sent)
    await cluster.login(0)
    await cluster.runFor(60_000)

    expect(cluster.world.server.counts.posts).toBe(sent)
  },
)

// Found by seed 9300003.
test("after a new login, the old refresh token is not sent again even if the journal fails", async () => {
  const coordinator: typeof TODAY.coordinator = ({ worker, ...options }) => {
    const fence: typeof worker.fence = (key) => {
      cluster.member(0).disk.plan(1, { type: "io-error", written: false })
      worker.fence?.(key)
    }
    return TODAY.coordinator({ ...options, worker: { ...worker, fence } })
  }
  const cluster = await expired({ policy: grace(60), programs: [{ ...TODAY, coordinator }] })
  cluster.world.setRoute({ replyLost: 1 })
  await ask(cluster)
  await cluster.until("it was sent", () => cluster.world.server.counts.posts === 1)

  await cluster.login(0)
  await cluster.runFor(60_000)

  expect(cluster.status(0)).toMatchObject({ cause: "store_failed", epoch: 2 })
  expect(cluster.world.server.counts.posts).toBe(1)
})

test("under reject, a rejection of the second request does not end the wait for the first one's response", async () => {
  const cluster = await expired({ policy: { type: "reject" } })
  cluster.world.setRoute({ slowMs: 60_000 })
  await ask(cluster)

  await cluster.until("there is a token", () => cluster.all("1.2"), 62_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 2, refreshes: 1, rejected: 1 })
})

// The refresh worker is a process of its own. Found by the simulator (seeds 52156, and 74 with
// released programs): the application that had started it was killed, and its next run didn't know
// of the request. If that run starts after the login, it gets a snapshot, which doesn't name the
// old lock.
test.each(["before", "after"])(
  "a refresh worker that outlives its application doesn't repeat the request of a login that has ended (started again %s the new login)",
  async (when) => {
    const cluster = await Scenario.loggedIn({ policy: grace(30), lifetimeSeconds: 3_600 })
    const { world } = cluster
    world.setRoute({ replyLost: 1 })
    cluster.demand(0)
    await cluster.until("the request was judged", () => world.server.counts.posts === 1)
    cluster.member(0).crash()
    if (when === "before") cluster.member(0).start()
    await cluster.login(1)
    await cluster.runFor(1_000)
    cluster.member(0).start()

    await cluster.until("all have the new login", () => cluster.all("2.1"))
    await cluster.runFor(30_000)

    expect(world.server.counts.posts).toBe(1)
  },
)
