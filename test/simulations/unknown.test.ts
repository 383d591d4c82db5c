// The scenarios of test/scenarios.md in which nobody knows whether a request has reached the
// server: lost responses, crashes at each step, full disks and sleeping machines. The tests are
// simulated, because then every step can be tried.

import { expect, test } from "vitest"

import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import type { DiskFault } from "../../cluster/simulate/world/storage.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"

const ALL = [0, 1, 2]
const ONCE = { posts: 1, refreshes: 1, sentTwice: 0, revoked: 0 }
/**
 * At least as many disk operations as the refreshing member needs for one refresh. A test below
 * counts them.
 */
const OPERATIONS = 8

/**
 * Member 0 refreshes and the response is lost. Its refresh worker waits 120 s for the response.
 * After that, nobody knows what has happened.
 */
async function lostReply(options: ScenarioOptions): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 300, ...options })
  cluster.world.setRoute({ replyLost: 1 })
  cluster.demand(0)
  await cluster.until("it was sent", () => cluster.world.server.counts.refreshes === 1)
  cluster.world.setRoute({ replyLost: 0 })
  for (const at of cluster.members.keys()) cluster.demand(at)
  return cluster
}

test.each<readonly [string, ReplayPolicy]>([
  ["multi-use", { type: "multi-use" }],
  ["idempotent", { type: "idempotent" }],
  ["confirm", { type: "confirm" }],
  ["grace", { type: "grace", windowSeconds: 200, answers: "same" }],
])(
  "C1: %s: if a response is lost, the request is sent once more, and nobody has to log in",
  async (_, policy) => {
    const cluster = await lostReply({ policy })

    // If the policy requires it, the first request gets time to arrive: 150 s since it was sent.
    await cluster.until("all have the pair", () => cluster.all("1.2"), 170_000)
    await cluster.runFor(30_000)

    expect(cluster.stages()).toEqual(["ready", "ready", "ready"])
    expect(cluster.world.server.counts).toMatchObject({ posts: 2, rejected: 0, revoked: 0 })
  },
)

test("C1: strict: if a response is lost, the request is not sent again, and the user decides when the token has expired", async () => {
  const cluster = await lostReply({ members: 1, lastResort: "ask" })

  await cluster.runFor(900_000)

  expect(cluster.world.server.counts).toMatchObject(ONCE)
  expect(cluster.stages()).toEqual(["relogin stuck"])
  await cluster.login(0)
  await cluster.until("the new login is ready", () => cluster.stages()[0] === "ready")
})

test("C1: strict: members that can only guess do not send the request again for another one", async () => {
  const cluster = await lostReply({})

  await cluster.runFor(180_000)

  expect(cluster.world.server.counts).toMatchObject(ONCE)
  expect(new Set(cluster.stages())).toEqual(new Set(["connecting in_doubt"]))
})

test("C1: strict with a last resort: the member sends its request once more if the login would be lost otherwise", async () => {
  const cluster = await lostReply({ members: 1, lastResort: "resend" })

  await cluster.runFor(900_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 2, sentTwice: 1 })
  expect(cluster.stages()).toEqual(["relogin invalid_grant"])
})

test.each([
  [30, 0.2, "offline"],
  [30, 45, "asleep"],
  [600, 15, "offline"],
  [1_800, 45, "asleep"],
] as const)(
  "C1: grace:%i: a lost request is sent again even if the device then stays %s min %s, and nobody has to log in",
  async (windowSeconds, minutes, how) => {
    const policy = { type: "grace", windowSeconds, answers: "new" } as const
    const options = { members: 1, policy, lifetimeSeconds: 3_600, lastResort: "resend" } as const
    const cluster = await Scenario.loggedIn(options)
    await cluster.runFor(2_400_000)
    cluster.world.setRoute({ requestLost: 1 })
    cluster.demand(0)
    await cluster.runFor(1_000)
    cluster.world.setRoute({ requestLost: 0, refused: 1 })
    if (how === "asleep") cluster.member(0).sleep()
    await cluster.runFor(minutes * 60_000)
    if (how === "asleep") cluster.member(0).wake()
    cluster.world.setRoute({ refused: 0 })
    cluster.demand(0)

    await cluster.until("it has the next token", () => cluster.all("1.2"), 3_600_000)

    expect(cluster.world.server.counts).toMatchObject(ONCE)
  },
)

test("C1: reject: the member and one other send the request again, both are rejected, and nobody sends it after that", async () => {
  const cluster = await lostReply({ policy: { type: "reject" } })

  await cluster.runFor(240_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 3, rejected: 2, revoked: 0 })
  expect(cluster.all("1.1")).toBe(true)
})

test("C2: a device that slept through three refreshes uses the newest token and never sends an old one", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60 })
  cluster.member(2).sleep()
  for (const generation of [2, 3, 4]) {
    await cluster.expire()
    cluster.demand(0)
    await cluster.until("those awake have it", () =>
      cluster
        .heads()
        .slice(0, 2)
        .every((head) => head === `1.${generation}`),
    )
  }

  cluster.member(2).wake()
  cluster.demand(2)
  await cluster.until("it has the newest", () => cluster.all("1.4"))
  await cluster.runFor(60_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 3, refreshes: 3, sentTwice: 0 })
})

const CRASHES: readonly DiskFault[] = [
  { type: "crash", written: false },
  { type: "crash", written: true },
]
const FAILURES: readonly DiskFault[] = [
  { type: "disk-full" },
  { type: "io-error", written: false },
  { type: "io-error", written: true },
]

/** Member 0 needs a token, and `fault` happens at the `nth` operation of its disk from now. */
async function struck(
  nth: number,
  fault: DiskFault,
  lastResort: "ask" | "resend",
): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ lastResort, lifetimeSeconds: 240 })
  // By then the members have finished their work after the login.
  await cluster.runFor(5_000)
  cluster.member(0).disk.plan(nth, fault)
  cluster.demand(0)
  await cluster.runFor(10_000)
  return cluster
}

test("a refresh needs no more disk operations than the crash tests try", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(5_000)
  const before = cluster.member(0).disk.operations()
  cluster.demand(0)
  await cluster.until("all have it", () => cluster.all("1.2"))

  const operations = cluster.member(0).disk.operations() - before

  expect(operations).toBeGreaterThan(3)
  expect(operations).toBeLessThanOrEqual(OPERATIONS)
})

const STEPS = Array.from({ length: OPERATIONS }, (_, at) => at + 1)

test.each(STEPS)(
  "C3: if a process crashes at disk operation %i of a refresh, the token is not sent twice, and the members have the new pair or report an unclear refresh",
  async (nth) => {
    for (const fault of CRASHES) {
      const cluster = await struck(nth, fault, "ask")
      cluster.member(0).crash()
      cluster.member(0).start()
      await cluster.until("it has a token", () => cluster.heads()[0] !== "-")
      if (cluster.heads()[0] === "1.1") cluster.demand(0)

      expect(["pair", "doubt"]).toContain(await settled(cluster))
    }
  },
)

/**
 * Waits until all members have the next pair, or until all of them report an unclear refresh. In
 * both cases the refresh token was sent at most once.
 */
async function settled(cluster: Scenario): Promise<"pair" | "doubt"> {
  const isDoubt = (): boolean => cluster.stages().every((one) => one.endsWith(" in_doubt"))
  await cluster.until("a pair, or a doubt", () => cluster.all("1.2") || isDoubt(), 60_000)
  await cluster.runFor(10_000)
  const { posts, revoked, sentTwice } = cluster.world.server.counts
  expect({ posts: Math.max(posts, 1), revoked, sentTwice }).toEqual({
    posts: 1,
    revoked: 0,
    sentTwice: 0,
  })
  return cluster.all("1.2") ? "pair" : "doubt"
}

test(
  "C3: if a machine dies at any moment of a refresh, the token is not sent twice, and the members report it if nobody can know the result",
  { tags: "long" },
  async () => {
    const ends: string[] = []
    for (let afterMs = 0; afterMs < 300; afterMs += 15) {
      const cluster = await Scenario.loggedIn()
      cluster.demand(0)
      await cluster.runFor(afterMs)
      cluster.member(0).crashMachine()
      cluster.member(0).start()
      await cluster.until("it has its token again", () => cluster.heads()[0] !== "-")
      if (cluster.heads()[0] === "1.1") cluster.demand(0)
      ends.push(await settled(cluster))
    }
    // If the machine dies before it has recorded the request or after it has recorded the response,
    // nothing is lost. In between, nobody can know what has happened.
    expect([ends.at(0), ends.includes("doubt"), ends.at(-1)]).toEqual(["pair", true, "pair"])
  },
)

test.each(STEPS)(
  "C6: if a disk is full or fails at operation %i of a refresh, its member stops, and neither the token nor the login is lost",
  { tags: "long" },
  async (nth) => {
    for (const fault of FAILURES) {
      // If the record of the request could not be written, nothing was sent, but nobody knows that.
      // So the member sends the token again before the access token expires.
      const cluster = await struck(nth, fault, "resend")
      expect(cluster.stages()[0]).toMatch(/^ready$|store_(?:failed|full)$|in_doubt$/)
      cluster.member(0).crash()
      cluster.member(0).start()
      await cluster.until("it has a token", () => cluster.heads()[0] !== "-")
      cluster.demand(0)

      await cluster.until("all go on from one pair", () => cluster.all("1.2"), 240_000)
      expect(cluster.world.server.counts).toMatchObject(ONCE)
    }
  },
)

test("C5: reject: a server that takes 90 s may get two more requests, and rejecting them does not end the login", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60, policy: { type: "reject" } })
  const seen = new Set<string>()
  for (const one of cluster.running) {
    one.subscribe((event) => event.type === "status" && seen.add(event.status.stage))
  }
  cluster.world.setRoute({ slowMs: 90_000 })
  cluster.demand(0)
  await cluster.expire()
  for (const at of ALL) cluster.demand(at)

  await cluster.until("all have the first answer", () => cluster.all("1.2"), 90_000)
  await cluster.runFor(120_000)

  expect(seen).not.toContain("relogin")
  expect(cluster.all("1.2")).toBe(true)
  expect(cluster.world.server.counts).toMatchObject({ posts: 3, refreshes: 1, revoked: 0 })
})

test.each<ReplayPolicy>([{ type: "strict" }, { type: "confirm" }])(
  "C5: $type: all members wait for a server that takes 90 s, nobody sends the request again, and the response is used",
  async (policy) => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60, policy })
    cluster.world.setRoute({ slowMs: 90_000 })
    cluster.demand(0)
    await cluster.expire()
    for (const at of ALL) cluster.demand(at)
    await cluster.runFor(20_000)
    expect(cluster.stages()).toEqual(ALL.map(() => "connecting slow_answer"))

    await cluster.until("all have it", () => cluster.all("1.2"), 60_000)

    expect(cluster.world.server.counts).toMatchObject(ONCE)
  },
)
