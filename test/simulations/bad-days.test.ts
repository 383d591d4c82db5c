// Bad days of people with two or three devices. A device is given up as lost and comes back, is
// restored from a backup, or is stolen. Each story must end with a login that works. The tests are
// simulated, because the order of the events matters.

import { expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

test("a device that is restored from a time when it was alone can join again once the other device has recovered", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const [laptop, desk] = [0, 1]
  await cluster.runFor(1_000)
  const backup = cluster.member(laptop).disk.image()
  await cluster.admit(laptop)
  await cluster.until("both have the token", () => cluster.all("1.1"))
  cluster.demand(laptop, true)
  await cluster.until("both have the next token", () => cluster.all("1.2"))
  await cluster.runFor(5_000)

  cluster.member(laptop).restore(backup, true)
  cluster.member(laptop).start()
  cluster.demand(laptop, true)
  await cluster.until(
    "both say what is wrong",
    () => {
      return cluster.stages().join() === "ready restored,ready no_quorum"
    },
    90_000,
  )
  await cluster.finish(cluster.at(desk).recover(false))

  await cluster.until("both are back", () => cluster.running.length === 2 && cluster.all("1.2"))
  cluster.demand(laptop, true)
  await cluster.until("both have a new token", () => cluster.all("1.3"))
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 2, sentTwice: 0, revoked: 0 })
})

test.each(["owner-only", "witness"] as const)(
  "the only full member can recover after a restore, although two %s members have a quorum",
  async (capability) => {
    const cluster = await Scenario.loggedIn({ members: 1, lifetimeSeconds: 3_600 })
    for (let count = 0; count < 2; count += 1) await cluster.admit(0, capability)
    await cluster.runFor(60_000)
    const backup = cluster.member(0).disk.image()
    cluster.demand(0, true)
    await cluster.runFor(5_000)
    cluster.member(0).restore(backup)
    cluster.member(0).start()
    await cluster.until("it knows of the restore", () => cluster.status(0).cause === "restored")
    await cluster.runFor(60_000)

    const recovery = cluster.at(0).recover(false)
    await cluster.finish(recovery)
    expect(await recovery).toMatchObject({ type: "possible" })
    cluster.demand(0, true)
    await cluster.runFor(120_000)
    await cluster.login(0)
    await cluster.runFor(5_000)
    cluster.demand(0, true)
    await cluster.runFor(60_000)

    for (const at of [0, 1, 2])
      expect(cluster.status(at)).toMatchObject({ quorum: true, epoch: 2, generation: 2 })
    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  },
)

test("a device that was given up as lost and comes back alone ends no login, if the user had logged in again during the recovery", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  const [desk, laptop] = [0, 1]
  await cluster.runFor(5_000)
  cluster.member(desk).crashMachine()
  await cluster.runFor(5_000)
  await cluster.finish(cluster.at(laptop).run("recover", { preview: false, newLogin: true }))
  await cluster.until("it goes on", () => cluster.running[0]?.status().quorum === true)
  cluster.at(laptop).demand({ epoch: 1, generation: 1, force: true })
  await cluster.runFor(30_000)
  expect(cluster.world.server.counts.posts).toBe(0)

  await cluster.login(laptop)
  cluster.demand(laptop, true)
  await cluster.until("it has refreshed the new login", () => cluster.all("2.2"), 200_000)
  cluster.member(laptop).crashMachine()
  cluster.member(desk).start()
  await cluster.until("the desk has its old token", () => cluster.all("1.1"))
  cluster.demand(desk, true)
  await cluster.until("the desk refreshes the old login", () => cluster.all("1.2"))

  cluster.member(laptop).start()
  await cluster.until(
    "both have the new login",
    () => cluster.running.length === 2 && cluster.all("2.2"),
  )
  cluster.demand(desk, true)
  await cluster.until("both have a new token", () => cluster.all("2.3"), 200_000)
  expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
})

test("if a stolen device had the only vote, the other device can remove it and log in again", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  const [stolen, desk] = [0, 1]
  await cluster.runFor(5_000)
  cluster.member(stolen).crashMachine()
  await cluster.runFor(5_000)

  await cluster.finish(cluster.at(desk).revoke())
  await cluster.finish(cluster.at(desk).run("recover", { preview: false, newLogin: true }))
  await cluster.until("it goes on", () => cluster.running[0]?.status().quorum === true)
  const thief = cluster.status(desk).members.find(({ self }) => !self)
  await cluster.finish(cluster.at(desk).remove(thief?.id ?? "", true))
  await cluster.login(desk)
  cluster.demand(desk, true)
  await cluster.until("it has refreshed the new login", () => cluster.all("3.2"), 200_000)

  const { posts } = cluster.world.server.counts
  cluster.member(stolen).start()
  await cluster.until(
    "the stolen device is told",
    () => cluster.stages().includes("relogin removed"),
    90_000,
  )
  expect(cluster.heads()[stolen]).toBe("-")
  expect(cluster.world.server.counts.posts).toBe(posts)
})
