import { describe, expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import { Apart } from "../../simulations/storage-household.ts"

test("after a removal the other members have a new pair that the removed member cannot open", async () => {
  const cluster = await Scenario.loggedIn()
  const removed = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  const { id } = cluster.status(removed).members.find(({ self }) => self) ?? { id: "" }

  await cluster.finish(cluster.at(1).remove(id, false))
  const others = (): readonly string[] => cluster.heads().slice(0, 3)
  await cluster.until("they refreshed", () =>
    others().every((currentPair) => currentPair === "1.2"),
  )
  await cluster.runFor(30_000)

  expect(cluster.heads()[removed]).not.toBe("1.2")
  expect(cluster.status(0).members.map(({ name }) => name)).not.toContain(`m${removed}`)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

// A profile whose journal has a response may not join again.
test("a member that is removed just after its refresh keeps no response that the log has", async () => {
  const cluster = await Scenario.loggedIn()
  const removed = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  const responses = () => cluster.member(removed).disk.openJournal().answered().length
  cluster.demand(removed, true)
  await cluster.until("it has refreshed", () => cluster.heads()[removed] === "1.2")
  expect(responses()).toBe(1)

  await cluster.finish(cluster.at(0).remove(cluster.member(removed).id, false))
  await cluster.runFor(60_000)

  expect([cluster.status(removed).cause, responses()]).toEqual(["removed", 0])
})

// A counterexample from the model. After the removal a new refresh lock began at once, and the
// strict server revoked the login because the removed member had already used the token.
test("after the removal of a holder that may have sent the token, no other member sends it without need", async () => {
  const cluster = await Scenario.loggedIn({ courierSurvives: false })
  const holder = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  const { id } = cluster.status(holder).members.find(({ self }) => self) ?? { id: "" }
  cluster.demand(holder, true)
  await cluster.until("it has sent", () => cluster.world.server.counts.posts === 1)
  cluster.member(holder).crash()

  await cluster.finish(cluster.at(0).remove(id, true))
  await cluster.runFor(60_000)

  expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  expect(cluster.status(0)).toMatchObject({ stage: "ready", holder: null })
})

test("two members that are removed at the same time are both out, and the others can still open the tokens", async () => {
  const cluster = await Scenario.loggedIn()
  const came = [await cluster.admit(0), await cluster.admit(0)]
  await cluster.until("they have the token", () => cluster.all("1.1"))
  const ids = came.map((at) => cluster.status(at).members.find(({ self }) => self)?.id ?? "")

  const removals = ids.map((id, at) => cluster.at(at).remove(id, false))
  await cluster.finish(Promise.all(removals))
  await cluster.until("the rest refreshed", () =>
    cluster
      .heads()
      .slice(0, 3)
      .every((currentPair) => currentPair === "1.2"),
  )

  expect(cluster.status(2).members).toHaveLength(3)
})

test("a member that has just started removes a device whose admission it hasn't applied yet", async () => {
  const cluster = await Scenario.loggedIn()
  // The admission must follow the snapshot of the login.
  await cluster.runFor(1_000)
  const { id } = cluster.member(await cluster.admit(0))
  await cluster.runFor(15_000)
  cluster.member(0).crash()
  cluster.member(0).start()
  const listed = () => cluster.status(0).members.map((one) => one.id)
  expect(listed()).toContain(id)

  // No time passes, so this is rejected without a quorum.
  await expect(cluster.at(0).remove("nobody", false)).rejects.toMatchObject({
    code: "NOT_A_MEMBER",
  })
  await cluster.finish(cluster.at(0).remove(id, false))

  expect(listed()).not.toContain(id)
})

test("a device can remove a new storage witness as soon as it knows a leader", async () => {
  const apart = await Apart.paired({ isConfigured: false })
  const { desk, home, storage } = apart
  storage.isConfigured = () => true
  // The admission then follows the snapshot that the desk takes at its start.
  storage.callMs = 500
  await apart.open(desk)
  apart.off(desk)
  await apart.on(desk)
  while (desk.status().leader === null || !desk.status().quorum) await home.world.step()

  await apart.run(desk, "remove", { member: apart.witnessOf(desk), holderIsGone: false })

  expect(apart.witnessOf(desk)).toBe("none")
})

test("after a revocation every member asks for a new login", async () => {
  const cluster = await Scenario.loggedIn()

  const revoked = cluster.at(1).revoke()
  await cluster.finish(revoked)
  await cluster.until("all know", () =>
    cluster.stages().every((stage) => stage === "relogin logged_out"),
  )

  expect(await revoked).toBe(true)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 0, sentTwice: 0 })
})

test("a pair that was received before a removal and committed after it is encrypted with the new keys", async () => {
  const cluster = await Scenario.loggedIn()
  const removed = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  const { id } = cluster.status(removed).members.find(({ self }) => self) ?? { id: "" }
  cluster.demand(1)
  await cluster.until("it has a lock", () => cluster.status(1).holder === cluster.member(1).id)
  cluster.world.network.partition([
    [cluster.member(1).id],
    cluster.members.filter(({ at }) => at !== 1).map((member) => member.id),
  ])
  await cluster.until("it has its answer", () => cluster.world.server.counts.refreshes === 1)
  await cluster.finish(cluster.at(0).remove(id, false))

  cluster.world.network.heal()
  await cluster.until("all have it", () => !cluster.heads().slice(0, 3).includes("1.1"))
  await cluster.runFor(1_000)

  const { keys, pair } = cluster.state(0)
  expect(keys.at(-1)?.number).toBe(3)
  expect([pair?.accessBox.key, pair?.refreshBox.key]).toEqual([3, 3])
  expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0, revoked: 0 })
})

/**
 * The last member waits for its server, and the others remove it. They can't know the result of its
 * request.
 */
async function removedWhileSending(
  before: (cluster: Scenario, holder: number) => void = () => {},
): Promise<{ cluster: Scenario; holder: number }> {
  const cluster = await Scenario.loggedIn()
  const holder = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  cluster.world.setRoute({ slowMs: 20_000 })
  cluster.demand(holder, true)
  await cluster.until("the server has answered", () => cluster.world.server.counts.refreshes === 1)
  cluster.world.setRoute({ slowMs: 0 })
  before(cluster, holder)
  await cluster.finish(cluster.at(0).remove(cluster.member(holder).id, true))
  await cluster.runFor(5_000)
  expect(others(cluster)).toEqual(["1.1", "1.1", "1.1"])
  return { cluster, holder }
}

const others = (cluster: Scenario): readonly string[] => cluster.heads().slice(0, 3)

/**
 * The others get the pair of the removed member, and then one that it doesn't know. @returns the
 * state long afterwards.
 */
async function saved(cluster: Scenario): Promise<unknown> {
  const have = (currentPair: string) => () => others(cluster).every((one) => one === currentPair)
  await cluster.until("they have its pair", have("1.2"), 60_000)
  await cluster.until("its copy is superseded", have("1.3"), 180_000)
  await cluster.runFor(180_000)
  const key = cluster.state(0).pair?.refreshBox.key
  return { heads: others(cluster), key, ...cluster.world.server.counts }
}

const SAVED = { heads: ["1.3", "1.3", "1.3"], key: 3, refreshes: 2, sentTwice: 0, revoked: 0 }

describe("the pair that a removed member's refresh worker still brings", () => {
  test("a removed member hands in the pair of its last refresh, and keeps no token itself", async () => {
    const { cluster, holder } = await removedWhileSending()
    expect(cluster.status(holder).cause).toBe("removed")

    expect(await saved(cluster)).toMatchObject(SAVED)

    expect(cluster.at(holder).token()).toBeNull()
  })

  test("a member that was removed while away hands in the pair of its last refresh when it returns", async () => {
    const { cluster, holder } = await removedWhileSending((of, at) => of.member(at).crash())
    await cluster.runFor(30_000)

    cluster.member(holder).start()

    expect(await saved(cluster)).toMatchObject(SAVED)
  })

  test("a removed member that restarts hands in the pair of its last refresh", async () => {
    const { cluster, holder } = await removedWhileSending()
    cluster.member(holder).crash()
    await cluster.runFor(30_000)

    // Schedule this as an event, so that everything it causes is done before the simulation
    // continues.
    cluster.world.scheduler.schedule(cluster.nowMs, () => cluster.member(holder).start())

    expect(await saved(cluster)).toMatchObject(SAVED)
    expect(cluster.status(holder).cause).toBe("removed")
  })

  test.each([false, true])(
    "a removed leader hands in the pair that only its own log has (restarted: %s)",
    async (restarts) => {
      const cluster = await Scenario.loggedIn()
      const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
      const rest = [0, 1, 2].filter((at) => at !== leader)
      cluster.world.setRoute({ slowMs: 5_000 })
      cluster.demand(leader, true)
      await cluster.until("it has sent", () => cluster.world.server.counts.refreshes === 1)
      cluster.world.network.partition([rest.map((at) => cluster.member(at).id)])
      await cluster.runFor(20_000)
      if (restarts) cluster.member(leader).crash()
      const [by = 0] = rest
      await cluster.finish(cluster.at(by).remove(cluster.member(leader).id, true))

      cluster.world.network.heal()
      if (restarts) cluster.member(leader).start()

      await cluster.until("they have it", () => cluster.at(by).token()?.generation !== 1, 60_000)
      expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
    },
  )

  test("a removed member hands in its last pair again if the receiver ended before the log had it", async () => {
    const { cluster } = await removedWhileSending()
    for (const at of [1, 2]) cluster.member(at).crash()
    await cluster.runFor(30_000)
    cluster.member(0).crash()
    await cluster.runFor(5_000)

    for (const at of [0, 1, 2]) cluster.member(at).start()

    expect(await saved(cluster)).toMatchObject(SAVED)
  })
})

test("a device is removed although it came back under a new ID meanwhile, as after a recovery", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const [first, second] = [await cluster.admit(0), await cluster.admit(0)]
  await cluster.runFor(5_000)
  cluster.member(0).crash()
  await cluster.runFor(5_000)
  const { type } = await cluster.finish(cluster.at(first).recover(true))
  const [survivor, other] = type === "elsewhere" ? [second, first] : [first, second]
  await cluster.finish(cluster.at(survivor).recover(false))
  const decides = (): boolean => cluster.member(survivor).coordinator?.status().quorum === true
  await cluster.until("the survivor decides alone", decides)
  const found = () => cluster.status(survivor).members.find(({ name }) => name === `m${other}`)
  const earlier = found()?.id ?? ""
  await cluster.until("the other device is back", () => found()?.connected === true)
  expect(found()?.id).not.toBe(earlier)

  await cluster.finish(cluster.at(survivor).remove(earlier, true))

  expect(found()).toBeUndefined()
})

test("a removed leader doesn't report a login that it could not commit", async () => {
  const cluster = await Scenario.loggedIn()
  const { network } = cluster.world
  const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
  const { id } = cluster.member(leader)
  const others = cluster.members.filter(({ at }) => at !== leader)
  const other = cluster.at((leader + 1) % 3)
  network.partition([others.map((member) => member.id)])
  await cluster.login(leader).catch(() => {})
  await cluster.finish(other.remove(id, true))

  network.heal()
  await cluster.until("it knows", () => cluster.status(leader).cause === "removed", 120_000)
  await cluster.runFor(1_000)

  expect(other.status().epoch).toBe(1)
  expect(cluster.status(leader)).toMatchObject({ epoch: 1, generation: 1 })
  expect(cluster.at(leader).token()).toBeNull()
})
