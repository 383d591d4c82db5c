// Violations that random simulations found, each reduced to the events that cause it.

import { expect, test } from "vitest"

import { loginAnswer } from "../../cluster/simulate/story/login.ts"
import { IGNORE_ALL } from "../../cluster/simulate/world/watch.ts"
import { REQUEST_LIFE_MS } from "../../src/core/refresh/timings.ts"
import { losing } from "../helpers/lossy-release.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS

test("a restored sole voter does not send a token that its backup had only in the journal", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const member = cluster.member(0)
  const { counts } = cluster.world.server
  cluster.demand(0, true)
  await cluster.until("the request is on its way", () => counts.posts === 1)
  // The refresh worker outlives the application, and records the response.
  member.crash()
  await cluster.runFor(5_000)
  const backup = member.disk.image()
  member.start()
  await cluster.until("the log has the pair", () => cluster.all("1.2"))
  cluster.demand(0, true)
  await cluster.until("that pair was used", () => cluster.all("1.3"))

  member.restore(backup, false, true)
  member.start()
  await cluster.until("the log has the pair again", () => cluster.all("1.2"))
  cluster.demand(0, true)
  await cluster.runFor(20 * MINUTE_MS)

  expect(counts).toMatchObject({ posts: 2, revoked: 0 })
  expect(cluster.status(0)).toMatchObject({ cause: "restored", restoredFrom: expect.any(Number) })
})

test("a member that crashes right after it has applied a logout does not serve the token again", async () => {
  // The notices are lost, so the others learn of the logout from the log.
  const lossy = losing((_, message) => message.type === "logout")
  const cluster = await Scenario.loggedIn({ members: 3, programs: [lossy] })
  await cluster.runFor(MINUTE_MS)
  const other = cluster.member(1)
  cluster.world.ask(() => cluster.at(0).logout())
  await cluster.world.runUntil(cluster.nowMs + MINUTE_MS, () => cluster.at(1).token() === null)
  expect(cluster.status(1).cause).toBe("logged_out")

  other.crash()
  cluster.world.network.partition([])
  other.start()
  await cluster.runFor(1_000)

  expect(cluster.at(1).token()).toBe(null)
})

test("a token that an idempotent server has kept is not used for another API while a duplicate may arrive", async () => {
  const notes = { resource: "https://notes.example" }
  const sentAtMs: number[] = []
  const cluster: Scenario = await Scenario.loggedIn({
    members: 1,
    policy: { type: "idempotent" },
    lastResort: "resend",
    watch: { ...IGNORE_ALL, leaves: () => void sentAtMs.push(cluster.nowMs) },
  })
  await cluster.login(0, { targets: [notes] })
  const { server } = cluster.world
  server.setFaults({ keepsToken: true, outage: { status: 500 } })
  cluster.demand(0, true)
  await cluster.until("the first request has left", () => sentAtMs.length === 1)
  // It fails, and stays queued at the server.
  await cluster.runFor(1_000)
  server.setFaults({ outage: null })
  await cluster.until("the second one is answered", () => cluster.all("2.2"), 10_000)
  server.setFaults({ keepsToken: false })
  const kept = server.currentOf(2)

  cluster.at(0).demand({ epoch: 2, generation: 0, force: false, target: notes })
  await cluster.runFor(2 * MINUTE_MS)
  server.setFaults({ keepsToken: true })
  server.post(kept, cluster.nowMs)

  expect(server.counts.revoked).toBe(0)
  await cluster.until("the API has its token", () => cluster.all("2.3"), MINUTE_MS)
})

test("a read-only member that had to postpone its snapshot restarts with the newest token", async () => {
  const cluster = await Scenario.loggedIn()
  const reader = await cluster.admit(0, "owner-only")
  await cluster.runFor(MINUTE_MS)
  const before = cluster.status(reader).generation
  cluster.demand(0, true)
  await cluster.until("the reader has the pair", () => cluster.status(reader).generation > before)
  // No full member lives long enough to vouch for the admission, so the reader takes no snapshot.
  cluster
    .at(0)
    .admit(cluster.world.arrive().newcomer)
    .catch(() => {})
  await cluster.until("the reader knows of it", () => cluster.status(reader).members.length === 5)
  for (const at of [0, 1, 2]) cluster.member(at).crash()
  await cluster.runFor(5_000)

  cluster.member(reader).crash()
  cluster.member(reader).start()
  await cluster.until("it has started", () => true)

  expect(cluster.status(reader).generation).toBe(before + 1)
})

test("a member whose removal is not complete restarts with the newest token", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(MINUTE_MS)
  const removed = [0, 1, 2].find((at) => cluster.status(at).role !== "leader") ?? 0
  const others = [0, 1, 2].filter((at) => at !== removed)
  const { id } = cluster.status(removed).members.find(({ self }) => self)!
  const before = cluster.status(removed).generation
  cluster.demand(others[0]!, true)
  await cluster.until("it has the pair", () => cluster.status(removed).generation > before)
  // A member takes no snapshot after its own removal. The others crash before it stops voting.
  cluster
    .at(others[0]!)
    .remove(id, false)
    .catch(() => {})
  await cluster.until("it knows of it", () => cluster.status(removed).members.length === 2)
  for (const at of others) cluster.member(at).crash()
  await cluster.runFor(5_000)

  cluster.member(removed).crash()
  cluster.member(removed).start()
  await cluster.until("it has started", () => true)

  expect(cluster.status(removed).generation).toBe(before + 1)
})

test.each([100, 20_000])(
  "a learner resolves its in-doubt refresh although all messages are lost for %i ms after a sleep",
  async (lossMs) => {
    const cluster = await Scenario.loggedIn({
      members: 1,
      learners: 1,
      policy: { type: "confirm" },
    })
    const [learner, { network }] = [cluster.member(1), cluster.world]
    cluster.world.setRoute({ requestLost: 1 })
    cluster.demand(1, true)
    await cluster.until(
      "the refresh is in doubt",
      () => cluster.status(1).inDoubtSince !== null,
      5 * MINUTE_MS,
    )
    cluster.world.setRoute({ requestLost: 0 })
    await cluster.runFor(5_000)

    learner.sleep()
    await cluster.runFor(10_000)
    learner.wake()
    network.setFaults({ loss: 1 })
    cluster.at(1).resume()
    await cluster.runFor(lossMs)
    network.setFaults({ loss: 0 })
    await cluster.runFor(MINUTE_MS)
    cluster.demand(1)

    await cluster.until("the learner has resent", () => cluster.all("1.2"), 5 * MINUTE_MS)
    expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, revoked: 0 })
  },
)

test.each([
  ["owner-only", "detected"],
  ["owner-only", "moved"],
  ["witness", "detected"],
  ["witness", "moved"],
] as const)(
  "a restored sole full member does not lead from its old log beside a member that is %s (%s)",
  async (capability, sign) => {
    const cluster = await Scenario.loggedIn({ members: 1, lifetimeSeconds: 3_600, real: false })
    const other = await cluster.admit(0, capability)
    await cluster.runFor(MINUTE_MS)
    const backup = cluster.member(0).disk.image()
    for (let count = 0; count < 3; count += 1) {
      cluster.demand(0, true)
      await cluster.runFor(MINUTE_MS)
    }

    cluster.member(0).restore(backup, sign === "detected", sign === "moved")
    cluster.member(0).start()
    await cluster.runFor(MINUTE_MS)

    expect(cluster.status(0)).toMatchObject({ cause: "restored", leader: null })
    const recovery = cluster.at(0).run("recover", { preview: false, newLogin: true })
    await cluster.finish(recovery)
    expect(await recovery).toMatchObject({ type: "possible" })
    await cluster.runFor(MINUTE_MS)
    cluster.demand(0, true)
    await cluster.runFor(20 * MINUTE_MS)
    await cluster.login(0)
    await cluster.runFor(5_000)
    cluster.demand(0, true)
    await cluster.runFor(MINUTE_MS)

    expect(cluster.status(other)).toMatchObject({ quorum: true, epoch: 2, generation: 2 })
    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  },
)

test.each(["detected", "moved"] as const)(
  "a restored member that knows only a witness is readmitted by a full member that joined later (%s)",
  async (sign) => {
    const cluster = await Scenario.loggedIn({ members: 1, lifetimeSeconds: 3_600, real: false })
    await cluster.admit(0, "witness")
    await cluster.runFor(MINUTE_MS)
    const backup = cluster.member(0).disk.image()
    await cluster.admit(0)
    await cluster.runFor(15 * MINUTE_MS)

    cluster.member(0).restore(backup, sign === "detected", sign === "moved")
    cluster.member(0).start()
    await cluster.runFor(3 * MINUTE_MS)
    cluster.demand(0, true)
    await cluster.runFor(MINUTE_MS)

    for (const at of [0, 2])
      expect(cluster.status(at)).toMatchObject({ cause: null, epoch: 1, generation: 2 })
  },
)

test.each([{ type: "strict" }, { type: "confirm" }] as const)(
  "after a lost request without the lock, a restart does not shorten the wait between resends: $type",
  async (policy) => {
    const sentAtMs: number[] = []
    const cluster: Scenario = await Scenario.loggedIn({
      members: 1,
      learners: 1,
      policy,
      fallback: "eager",
      lastResort: "resend",
      lifetimeSeconds: 120,
      watch: { ...IGNORE_ALL, leaves: () => void sentAtMs.push(cluster.nowMs) },
    })
    const { network, server } = cluster.world
    const laptop = cluster.member(1)
    const useUntil = async (requests: number): Promise<void> => {
      cluster.demand(1, true)
      await cluster.until("a request leaves", () => sentAtMs.length === requests, HOUR_MS)
    }
    network.partition(cluster.members.map(({ id }) => [id]))
    cluster.world.setRoute({ requestLost: 1 })
    await useUntil(1)
    await cluster.runFor(3 * MINUTE_MS)
    network.heal()
    await cluster.runFor(MINUTE_MS)
    await useUntil(2)

    laptop.crashMachine()
    cluster.world.setRoute({ requestLost: 0 })
    laptop.start()
    await cluster.runFor(5_000)
    await useUntil(3)

    const [, second = 0, third = 0] = sentAtMs
    expect(third - second).toBeGreaterThanOrEqual(REQUEST_LIFE_MS)
    await cluster.until("both have the new pair", () => cluster.all("1.2"))
    expect(server.counts.revoked).toBe(0)
  },
)

test.each([0, 2, 5, 500])(
  "of eager members that reach each other without a quorum, only one sends (%i ms apart)",
  async (apartMs) => {
    const cluster = await Scenario.loggedIn({ members: 5, learners: 1, fallback: "eager" })
    for (const at of [0, 1, 2]) cluster.member(at).crashMachine()
    await cluster.runFor(MINUTE_MS)

    for (let generation = 2; generation < 10; generation += 1) {
      for (const at of [3, 4, 5]) {
        cluster.demand(at, true)
        await cluster.runFor(apartMs)
      }
      // That includes a second for the attempt to reach a quorum.
      await cluster.runFor(6_000)
      for (const at of [3, 4, 5])
        expect(cluster.status(at)).toMatchObject({ quorum: false, generation })
      await cluster.runFor(5 * MINUTE_MS)
    }

    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  },
)

test("a read-only member reports the missing quorum, although full members could refresh alone", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, policy: { type: "multi-use" } })
  const reader = await cluster.admit(0, "owner-only")
  await cluster.runFor(MINUTE_MS)
  cluster.member(0).crashMachine()
  await cluster.runFor(HOUR_MS)

  cluster.demand(reader)
  await cluster.runFor(MINUTE_MS)

  expect(cluster.status(reader)).toMatchObject({ stage: "connecting", cause: "no_quorum" })
})

test("an idle member catches up if it has missed both the admission and the election of its leader", async () => {
  let deaf: string | null = null
  const programs = [losing((to) => to === deaf)]
  const cluster = await Scenario.loggedIn({
    members: 1,
    learners: 1,
    lifetimeSeconds: 7_200,
    programs,
  })
  await cluster.runFor(MINUTE_MS)
  deaf = cluster.member(1).id
  const newcomer = await cluster.admit(0)
  await cluster.runFor(15 * MINUTE_MS)
  await cluster.finish(cluster.at(0).suspend())
  await cluster.runFor(5 * MINUTE_MS)
  expect(cluster.status(0).leader).toBe(cluster.member(newcomer).id)
  deaf = null

  cluster.demand(newcomer, true)
  await cluster.runFor(5_000)

  expect(cluster.heads()).toEqual(["1.2", "1.2", "1.2"])
})

test("a takeover that waits for the quorum doesn't apply to a new login", async () => {
  const cluster = await Scenario.loggedIn()
  const { network, server } = cluster.world
  cluster.demand(0, true)
  await cluster.until("the others keep the previous pair", () => cluster.all("1.2"))
  server.revoke(1)
  cluster.demand(0, true)
  await cluster.until("the login has ended", () => cluster.status(2).stage === "relogin")
  network.partition([[cluster.member(0).id, cluster.member(1).id]])
  await cluster.login(0)

  const takeover = cluster.at(2).takeOver(false)
  network.heal()
  await cluster.finish(takeover)
  await cluster.runFor(MINUTE_MS)

  expect(cluster.heads()).toEqual(["2.1", "2.1", "2.1"])
})

test.for([3_000, 4_000, 4_500])(
  "a takeover without a quorum isn't sent if the quorum shows a rejection %i ms later",
  async (laterMs) => {
    const cluster = await Scenario.loggedIn()
    const { network, server } = cluster.world
    network.partition([[cluster.member(0).id, cluster.member(1).id]])
    server.revoke(1)
    cluster.demand(0, true)
    await cluster.until("the login has ended", () => cluster.status(0).stage === "relogin")
    const { posts } = server.counts

    expect(await cluster.finish(cluster.at(2).takeOver(false))).toMatchObject({
      because: "no_quorum",
    })
    await cluster.runFor(laterMs)
    network.heal()
    await cluster.runFor(MINUTE_MS)

    expect(cluster.status(2).stage).toBe("relogin")
    expect(server.counts.posts).toBe(posts)
  },
)

test.each([0, 1, 2])(
  "a login on member %i follows a logout that is being committed",
  async (at) => {
    const cluster = await Scenario.loggedIn()
    const leader = cluster.members.findIndex((_, one) => cluster.status(one).role === "leader")

    const logout = cluster.at(leader).run("logout", {})
    await cluster.login(at)
    await cluster.finish(logout)
    await cluster.runFor(1_000)

    expect(cluster.heads()).toEqual(["3.1", "3.1", "3.1"])
  },
)

test.each([false, true])(
  "a waiting login doesn't undo a later logout (after a first logout: %s)",
  async (isSecond) => {
    const cluster = await Scenario.loggedIn()
    const others = cluster.members.slice(1)
    for (const member of others) member.crash()
    await cluster.runFor(20_000)
    if (isSecond) await cluster.finish(cluster.at(0).run("logout", {}))
    const tokens = loginAnswer(cluster.world.server.mint(cluster.nowMs), 600)
    const login = cluster
      .at(0)
      .login({ tokens, issuedAtMs: cluster.member(0).wallMs() })
      .catch((error) => error)
    await cluster.runFor(5_000)

    await cluster.finish(cluster.at(0).run("logout", {}))
    for (const member of others) member.start()
    await cluster.runFor(MINUTE_MS)

    expect(cluster.heads()).toEqual(["-", "-", "-"])
    expect(await login).toMatchObject({ code: "TIMEOUT" })
  },
)

test("a member that inherits the only vote from a removed holder asks its peers first", async () => {
  const cluster = await Scenario.loggedIn({
    members: 1,
    learners: 2,
    fallback: "eager",
    machines: ["a", "a", "a"],
  })
  const [voter, ahead] = [cluster.member(0), cluster.member(2)]
  const { network, server } = cluster.world
  network.cut(voter.id, ahead.id)
  network.cut(ahead.id, voter.id)
  cluster.world.setRoute({ requestLost: 1 })
  cluster.demand(0, true)
  await cluster.runFor(3 * MINUTE_MS)
  cluster.world.setRoute({ requestLost: 0 })
  cluster.demand(2, true)
  cluster.demand(1, true)
  await cluster.runFor(MINUTE_MS)
  expect(cluster.heads()).toEqual(["1.1", "1.1", "1.2"])

  await cluster.finish(cluster.at(1).remove(voter.id, true))
  await cluster.runFor(MINUTE_MS)

  expect(server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
})

test("a member that has refreshed alone answers a rejection with its own pairs, not with the previous one", async () => {
  const cluster = await Scenario.loggedIn({
    members: 1,
    learners: 1,
    policy: { type: "idempotent" },
    fallback: "eager",
  })
  const { network } = cluster.world
  cluster.demand(0, true)
  await cluster.runFor(MINUTE_MS)
  network.partition(cluster.members.map(({ id }) => [id]))
  for (const at of [1, 1, 0]) {
    cluster.demand(at, true)
    await cluster.runFor(MINUTE_MS)
  }
  expect(cluster.status(0).stage).toBe("relogin")

  network.heal()
  await cluster.runFor(2 * MINUTE_MS)

  expect(cluster.heads()).toEqual(["1.4", "1.4"])
  expect(cluster.stages()).toEqual(["ready", "ready"])
})

test("a late admission doesn't replace a device that has joined through another member", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 2 })
  const late = cluster.members.find((_, at) => cluster.status(at).role === "learner")!
  const { network } = cluster.world
  const device = cluster.world.arrive()
  network.partition([
    [...cluster.members, device].filter((one) => one !== late).map(({ id }) => id),
  ])
  const newcomer = { ...device.newcomer, capability: "full" } as const
  const admission = cluster.at(0).admit(newcomer)
  await cluster.finish(admission)
  device.enter(await admission)
  device.start()
  await cluster.until(
    "it votes",
    () => cluster.status(device.at).role === "follower",
    10 * MINUTE_MS,
  )
  await cluster.runFor(MINUTE_MS)

  const second = cluster
    .at(late.at)
    .admit(newcomer)
    .catch((error) => error)
  await cluster.runFor(1_000)
  network.heal()
  await cluster.runFor(MINUTE_MS)

  expect(cluster.status(0).members.map(({ id }) => id)).toContain(device.id)
  expect(await second).toMatchObject({ code: "DECLINED" })
})
