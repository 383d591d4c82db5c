// Members without a quorum, and what their user can do about it. Runs the production code in the
// simulated world.

import { describe, expect, test } from "vitest"

import { refreshTokenOf } from "../../../cluster/simulate/world/server.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
const MULTI_USE = { type: "multi-use" } as const

/** Disconnects member 0 from the other two, which stay connected. */
function isolate(cluster: Scenario): void {
  const [alone = "", ...others] = cluster.members.map(({ id }) => id)
  cluster.world.network.partition([[alone], others])
}

/** Makes a cluster in which no other member runs, so there is no quorum anywhere. */
async function abandoned(options: Parameters<typeof Scenario.loggedIn>[0]): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 120, ...options })
  for (const at of [1, 2]) cluster.member(at).crash()
  return cluster
}

describe("a member without a quorum, where a second use can end the login", () => {
  test("a member without a quorum serves its token until it ends, and does not refresh under a strict policy", async () => {
    const cluster = await abandoned({})
    cluster.demand(0, true)
    await cluster.runFor(20_000)
    expect(cluster.stages()).toEqual(["ready no_quorum"])

    await cluster.runFor(10 * MINUTE_MS)

    expect(cluster.stages()).toEqual(["connecting no_quorum"])
    expect(cluster.world.server.counts.posts).toBe(0)
  })

  test("a member without a quorum that is set to eager refreshes once per token, shortly before it ends", async () => {
    const cluster = await abandoned({ fallback: "eager" })
    cluster.demand(0)
    await cluster.runFor(MINUTE_MS)
    expect(cluster.world.server.counts.posts).toBe(0)

    await cluster.until("it has a token of its own", () => cluster.all("1.2"), 2 * MINUTE_MS)

    expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
    expect(cluster.stages()).toEqual(["ready no_quorum"])
  })

  test("a member without a quorum that is set to eager does not send a token again after a lost response", async () => {
    const cluster = await abandoned({ fallback: "eager" })
    cluster.world.setRoute({ replyLost: 1 })
    cluster.demand(0)

    await cluster.runFor(20 * MINUTE_MS)

    expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
  })

  test("two eager members never both send, however closely one follows the other", async () => {
    const cluster = await Scenario.loggedIn({ members: 5, fallback: "eager" })
    for (const at of [2, 3, 4]) cluster.member(at).crash()
    cluster.world.network.setFaults({ delayMs: [1, 100] })

    for (let round = 0; round < 60; round += 1) {
      await cluster.runFor(2 * MINUTE_MS)
      cluster.demand(round % 2, true)
      await cluster.runFor(30 + round)
      cluster.demand(1 - (round % 2), true)
    }

    await cluster.runFor(MINUTE_MS)
    expect(cluster.world.server.counts).toMatchObject({ posts: 60, sentTwice: 0 })
  })

  test("a request without the lock is not sent if a new login arrives while it connects", async () => {
    const cluster = await Scenario.loggedIn({ fallback: "eager", lifetimeSeconds: 120 })
    isolate(cluster)
    await cluster.login(1)
    cluster.world.setRoute({ connectMs: 9_000 })
    cluster.demand(0)
    while (!cluster.member(0).carrying) await cluster.world.step()

    cluster.world.network.heal()
    await cluster.until("all have the new login", () => cluster.all("2.1"), 8_000)
    await cluster.runFor(10_000)

    expect(cluster.world.server.counts.posts).toBe(0)
  })

  test("a takeover without a quorum first shows the risk, and then refreshes once", async () => {
    const cluster = await abandoned({})
    await cluster.runFor(10_000)
    const told = await cluster.finish(cluster.at(0).takeOver(true))
    expect(told).toEqual({ type: "risky", because: "no_quorum", holder: null })
    expect(cluster.world.server.counts.posts).toBe(0)

    await cluster.finish(cluster.at(0).takeOver(false))
    await cluster.until("it has a token of its own", () => cluster.all("1.2"))
    await cluster.runFor(MINUTE_MS)

    expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
  })
})

describe("a member without a quorum under multi-use", () => {
  test("a member without a quorum refreshes repeatedly under multi-use, and the cluster adopts its newest pair later", async () => {
    const cluster = await abandoned({ policy: MULTI_USE })
    for (const currentPair of ["1.2", "1.3"]) {
      await cluster.expire()
      cluster.at(0).used()
      await cluster.until(`it has ${currentPair}`, () => cluster.all(currentPair), 5 * MINUTE_MS)
    }

    for (const at of [1, 2]) cluster.member(at).start()

    await cluster.until("all have its chain", () => cluster.all("1.3"))
    expect(cluster.world.server.counts.posts).toBe(2)
  })

  test("a member without a quorum that is set to never does not refresh", async () => {
    const cluster = await abandoned({ policy: MULTI_USE, fallback: "never" })
    cluster.demand(0)

    await cluster.runFor(10 * MINUTE_MS)

    expect(cluster.world.server.counts.posts).toBe(0)
  })

  test("pairs from without a quorum that do not follow from the log's pair are dropped by every member", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 120, policy: MULTI_USE })
    isolate(cluster)
    await cluster.expire()
    for (const at of [0, 1]) cluster.demand(at)
    await cluster.until("each side has refreshed", () => cluster.all("1.2"), 5 * MINUTE_MS)
    await cluster.runFor(10_000)

    cluster.world.network.heal()
    const tokens = (): ReadonlySet<string | undefined> =>
      new Set(cluster.running.map((one) => one.token()?.accessToken))

    await cluster.until("all have one token", () => tokens().size === 1)
    expect(cluster.heads()).toEqual(["1.2", "1.2", "1.2"])
  })

  test("a member without a quorum obeys Retry-After, and does not send a rejected token again", async () => {
    const cluster = await abandoned({ policy: MULTI_USE })
    cluster.world.server.setFaults({ throttled: true, retryAfterSeconds: 300 })
    cluster.demand(0, true)
    await cluster.runFor(2 * MINUTE_MS)
    expect(cluster.world.server.counts.posts).toBe(1)

    cluster.world.server.setFaults({ throttled: false })
    cluster.world.server.revoke(1)
    await cluster.runFor(30 * MINUTE_MS)

    expect(cluster.world.server.counts).toMatchObject({ posts: 2, rejected: 1 })
    expect(cluster.stages()).toEqual(["connecting invalid_grant"])
  })

  test("a rejection that a member received without a quorum is reported to the log without another request", async () => {
    const cluster = await abandoned({ policy: MULTI_USE })
    cluster.world.server.revoke(1)
    cluster.demand(0, true)
    await cluster.runFor(MINUTE_MS)
    for (const at of [1, 2]) cluster.member(at).start()

    cluster.demand(0, true)
    const dead = (): boolean => cluster.stages().every((one) => one === "relogin invalid_grant")

    await cluster.until("all are told", dead, MINUTE_MS)
    expect(cluster.world.server.counts).toMatchObject({ posts: 1, rejected: 1 })
  })
})

test("a member without a quorum takes the newer pair that a peer shows it, and does not refresh", async () => {
  const cluster = await Scenario.loggedIn({ members: 5, lifetimeSeconds: 120 })
  const ids = cluster.members.map(({ id }) => id)
  cluster.world.network.partition([ids.slice(0, 1), ids.slice(1)])
  cluster.demand(2, true)
  await cluster.until(
    "the others refreshed",
    () => cluster.heads().slice(1).join() === "1.2,1.2,1.2,1.2",
  )
  for (const at of [2, 3, 4]) cluster.member(at).crash()
  await cluster.runFor(10_000)

  cluster.world.network.heal()
  cluster.demand(0)

  await cluster.until("it was shown", () => cluster.all("1.2"), MINUTE_MS)
  expect(cluster.world.server.counts.posts).toBe(1)
})

test.each([
  ["a worker process after a disk error", true, { type: "io-error", written: false }],
  ["a worker process with a locked journal", true, { type: "locked" }],
  ["an inline worker with a locked journal", false, { type: "locked" }],
] as const)("%s leaves no gap between the pairs in the journal", async (_, isProcess, fault) => {
  const options = { policy: { type: "reject" }, fallback: "eager" } as const
  const cluster = await Scenario.loggedIn({ ...options, courierSurvives: isProcess })
  await cluster.runFor(1_000)
  isolate(cluster)
  cluster.member(0).crash()
  cluster.member(0).start()
  await cluster.runFor(10_000)
  // The first write is the claim, and the second one the response.
  cluster.member(0).disk.plan(2, fault)
  for (const head of ["1.2", "1.3"]) {
    cluster.demand(0, true)
    await cluster.until("it has refreshed alone", () => cluster.heads()[0] === head)
  }

  cluster.member(0).crash()
  cluster.member(0).start()
  cluster.world.network.heal()

  await cluster.until("all have the newest pair", () => cluster.all("1.3"), 2 * MINUTE_MS)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 2, sentTwice: 0 })
})

test.each([
  ["without the lock", true],
  ["under the lock, just before the crash", false],
])("a restarted member at once serves the token that it fetched %s", async (_, isAlone) => {
  const cluster = await Scenario.loggedIn({ fallback: "eager" })
  await cluster.runFor(1_000)
  if (isAlone) for (const at of [1, 2]) cluster.member(at).crash()
  cluster.demand(0, true)
  await cluster.until("it has a new token", () => cluster.heads()[0] === "1.2")
  // Long enough for the journal, and too short for the snapshot.
  await cluster.runFor(10)

  cluster.member(0).crash()
  cluster.member(0).start()
  await cluster.runFor(0)

  expect(cluster.heads()[0]).toBe("1.2")
})

test.each([
  ["without the lock", [1, 0]],
  ["under the lock", [0, 1]],
])("of two pairs from one token, the later one wins if it was fetched %s", async (_, order) => {
  const policy = { type: "grace", windowSeconds: 30, answers: "new" } as const
  const cluster = await Scenario.loggedIn({ policy, fallback: "eager" })
  const { network, server } = cluster.world
  isolate(cluster)
  for (const at of order) {
    cluster.demand(at, true)
    await cluster.runFor(10_000)
  }
  expect(server.counts).toMatchObject({ refreshes: 2, sentTwice: 1 })

  network.heal()
  const unsubscribe = cluster.at(0).subscribe((event) => {
    if (event.type !== "token") return
    // A caller rejects the first token that the member gets from the log.
    unsubscribe()
    queueMicrotask(() => cluster.demand(0, true))
  })
  await cluster.runFor(2 * MINUTE_MS)

  const tokens = cluster.running.map((one) => refreshTokenOf(one.token()?.accessToken ?? ""))
  expect(new Set(tokens)).toEqual(new Set([server.currentOf(1)]))
})

describe("a rejected refresh token", () => {
  const REJECT = { type: "reject" } as const

  test("a rejected token ends the login once no member can have used it", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 120, policy: REJECT })
    cluster.world.server.revoke(1)

    cluster.demand(1, true)
    const dead = (): boolean => cluster.stages().every((one) => one === "relogin invalid_grant")

    await cluster.until("all are told", dead)
    expect(cluster.world.server.counts.posts).toBe(1)
  })

  test("a rejected token does not end the login while a member that may have used it is away; that member is named", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 120, policy: REJECT })
    cluster.member(2).crash()
    cluster.world.server.revoke(1)
    cluster.demand(1, true)
    await cluster.until("the server refused", () => cluster.world.server.counts.rejected === 1)
    await cluster.runFor(5_000)
    expect(cluster.status(1).suspects).toEqual([cluster.member(2).id])
    expect(cluster.stages()).not.toContain("relogin invalid_grant")

    cluster.member(2).start()
    const dead = (): boolean => cluster.stages().every((one) => one === "relogin invalid_grant")

    await cluster.until("all are told", dead)
    expect(cluster.world.server.counts.posts).toBe(1)
  })

  test("a rejected token does not end the login if a returning member has its successor, which all adopt", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 120, policy: REJECT })
    isolate(cluster)
    await cluster.runFor(10_000)
    await cluster.finish(cluster.at(0).takeOver(false))
    await cluster.until("it spent the token alone", () => cluster.heads()[0] === "1.2")
    cluster.demand(1, true)
    await cluster.until("the others were refused", () => cluster.world.server.counts.rejected === 1)
    await cluster.runFor(5_000)

    cluster.world.network.heal()

    await cluster.until("all have its pair", () => cluster.all("1.2"))
    expect(cluster.stages().filter((one) => one.startsWith("relogin"))).toEqual([])
  })
})

describe("the user's command", () => {
  test("a takeover from a holder in doubt names the holder in its preview", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 1_800 })
    cluster.world.setRoute({ requestLost: 1 })
    cluster.demand(1, true)
    const isInDoubt = (): boolean => cluster.stages().every((one) => one === "ready in_doubt")
    await cluster.until("the holder is in doubt", isInDoubt, 5 * MINUTE_MS)
    cluster.world.setRoute({ requestLost: 0 })
    const { holder } = cluster.status(0)
    expect(holder).not.toBeNull()
    expect(await cluster.finish(cluster.at(0).takeOver(true))).toEqual({
      type: "risky",
      because: "in_doubt",
      holder,
    })

    await cluster.finish(cluster.at(0).takeOver(false))

    await cluster.until("all have the new token", () => cluster.all("1.2"), 5 * MINUTE_MS)
  })

  // The request was sent at once, and again when its response was lost. No user had allowed the
  // second one.
  test("a takeover allows one request: after a lost response the token is not sent again", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 1_800 })
    cluster.world.setRoute({ replyLost: 1 })

    await cluster.finish(cluster.at(0).takeOver(false))
    await cluster.runFor(10 * MINUTE_MS)

    expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
    expect(cluster.stages()).toEqual(["ready in_doubt", "ready in_doubt", "ready in_doubt"])
  })

  test("a takeover after a rejection that this member has recorded sends no request", async () => {
    const cluster = await abandoned({ policy: MULTI_USE })
    cluster.world.server.revoke(1)
    cluster.demand(0, true)
    await cluster.runFor(MINUTE_MS)
    for (const at of [1, 2]) cluster.member(at).start()
    await cluster.until("a leader is heard", () => cluster.status(0).quorum, MINUTE_MS)

    await cluster.finish(cluster.at(0).takeOver(false))
    const dead = (): boolean => cluster.stages().every((one) => one === "relogin invalid_grant")

    await cluster.until("all are told", dead, MINUTE_MS)
    expect(cluster.world.server.counts).toMatchObject({ posts: 1, rejected: 1 })
  })

  test("the holder of an open refresh lock cannot be removed unless the person says that it is gone", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 120 })
    cluster.demand(1, true)
    await cluster.until("a lock is open", () => cluster.status(0).holder !== null)
    const { holder } = cluster.status(0)
    const gone = cluster.members.find(({ id }) => id === holder)
    gone?.crashMachine()
    const other = cluster.running[0]
    await cluster.runFor(10_000)

    await expect(cluster.finish(other!.remove(holder ?? "", false))).rejects.toMatchObject({
      code: "HOLDS_TURN",
    })
    await expect(cluster.finish(other!.remove("nobody", false))).rejects.toMatchObject({
      code: "NOT_A_MEMBER",
    })
    await cluster.finish(other?.remove(holder ?? "", true) ?? Promise.reject(new Error("nobody")))

    expect(other?.status().members.map(({ id }) => id)).not.toContain(holder)
    expect(other?.status().holder).toBeNull()
  })

  test("a login on a removed member fails before anything is proposed", async () => {
    const cluster = await Scenario.loggedIn()
    const { id } = cluster.member(2)
    await cluster.finish(cluster.at(0).remove(id, false))
    const isOut = (): boolean =>
      cluster
        .at(2)
        .status()
        .members.every((one) => one.id !== id)
    await cluster.until("it knows", isOut)
    const { epoch } = cluster.status(0)

    await expect(cluster.login(2)).rejects.toMatchObject({ code: "NOT_A_MEMBER", kind: "refused" })
    await cluster.runFor(1_000)
    expect(cluster.status(0).epoch).toBe(epoch)
  })

  test("a logout without a quorum takes effect here at once, survives a restart, and reaches the others later", async () => {
    const cluster = await abandoned({})
    await cluster.runFor(10_000)
    await cluster.at(0).logout()
    expect(cluster.heads()).toEqual(["-"])
    // No member refreshes a login that was given up here, not even if a caller forces it.
    expect(await cluster.finish(cluster.at(0).takeOver(false))).toEqual({ type: "hopeless" })
    cluster.member(0).crash()
    cluster.member(0).start()
    await cluster.runFor(1_000)
    expect(cluster.heads()).toEqual(["-"])

    for (const at of [1, 2]) cluster.member(at).start()
    const out = (): boolean => cluster.stages().every((one) => one === "relogin logged_out")

    await cluster.until("all are logged out", out)
  })

  test.each([
    ["logout", "keeps the login at the server", false],
    ["revoke", "ends the login at the server", true],
  ] as const)("a %s during a refresh stores no new pair, and %s", async (command, _, isRevoked) => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 120 })
    cluster.demand(1, true)
    await cluster.until(
      "the server has answered",
      () => cluster.world.server.counts.refreshes === 1,
    )

    await cluster.finish<unknown>(cluster.at(2)[command]())
    await cluster.runFor(MINUTE_MS)

    expect(cluster.heads()).toEqual(["-", "-", "-"])
    expect(cluster.world.server.isRevoked(1)).toBe(isRevoked)
  })
})
