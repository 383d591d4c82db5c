// A disk is full for a while. The process that hosts the profile keeps running, and so must the
// member.

import { expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

test("a member whose disk was full resumes by itself once there is room", async () => {
  const cluster = await Scenario.loggedIn()
  cluster.member(0).disk.fill(true)
  cluster.demand(1)
  await cluster.until("it has stopped", () => cluster.status(0).cause === "store_full")
  await cluster.until("the others go on", () => cluster.heads()[1] === "1.2")
  cluster.member(0).disk.fill(false)

  await cluster.until("all have the new token", () => cluster.all("1.2"))
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

test("a process whose disk failed does not use that disk again", async () => {
  const cluster = await Scenario.loggedIn()
  cluster.member(0).disk.plan(1, { type: "io-error", written: false })
  cluster.demand(1)
  await cluster.until("the others go on", () => cluster.heads()[1] === "1.2")
  await cluster.runFor(60_000)

  expect(cluster.status(0).cause).toBe("store_failed")
})

/** m1 can't reach the only voter, and its disk is full. */
async function cutOffAndFull(): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.world.network.partition([])
  await cluster.runFor(60_000)
  cluster.member(1).disk.fill(true)
  return cluster
}

async function restart(cluster: Scenario, at: number): Promise<void> {
  cluster.member(at).crashMachine()
  cluster.member(at).start()
  await cluster.runFor(60_000)
}

test("a logout on a full disk fails, but holds, and is saved once there is room", async () => {
  const cluster = await cutOffAndFull()

  await expect(cluster.finish(cluster.at(1).logout())).rejects.toMatchObject({ code: "STORE_FULL" })
  await cluster.runFor(600_000)
  expect(cluster.heads()).toEqual(["1.1", "-"])
  expect(cluster.status(1).cause).toBe("store_full")

  cluster.member(1).disk.fill(false)
  await cluster.runFor(10_000)
  expect(cluster.status(1).cause).not.toBe("store_full")
  cluster.world.network.heal()
  await restart(cluster, 1)
  expect(cluster.heads()).toEqual(["-", "-"])
})

test.each(["logout", "close"] as const)(
  "`%s` saves such a logout at once if there is room",
  async (call) => {
    const cluster = await cutOffAndFull()
    await cluster.finish(cluster.at(1).logout()).catch(() => {})
    await cluster.runFor(1_000)

    cluster.member(1).disk.fill(false)
    await cluster.finish(cluster.at(1)[call]())
    await restart(cluster, 1)

    expect(cluster.heads()).toEqual(["1.1", "-"])
  },
)

test("a logout on a full disk still reaches a connected peer", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.member(1).disk.fill(true)

  await cluster.finish(cluster.at(1).logout()).catch(() => {})
  await cluster.runFor(1_000)

  expect(cluster.heads()).toEqual(["-", "-"])
})

test("a revocation on a full disk follows once there is room", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.runFor(60_000)
  cluster.member(0).disk.fill(true)
  await expect(cluster.finish(cluster.at(0).run("revoke", {}))).rejects.toMatchObject({
    code: "STORE_FULL",
  })
  await cluster.runFor(60_000)
  expect(cluster.status(0).unendedSince).toBeDefined()

  cluster.member(0).disk.fill(false)
  await cluster.runFor(60_000)

  expect(cluster.status(0)).toMatchObject({ cause: "logged_out", epoch: 2 })
  expect(cluster.status(0).unendedSince).toBeUndefined()
  expect(cluster.world.server.isRevoked(1)).toBe(true)
})

test("a member that has stopped doesn't take its closed connections for a lost quorum", async () => {
  const cluster = await Scenario.loggedIn()
  cluster.member(0).disk.fill(true)
  cluster.demand(1)
  await cluster.until("it has stopped", () => cluster.status(0).cause === "store_full")

  await expect(cluster.finish(cluster.at(0).recover(true))).rejects.toMatchObject({
    code: "STORE_FULL",
  })
})

test.each([
  ["the primary process", false],
  ["the refresh worker's journal", true],
])("a response that only %s has outlasts a full disk", async (_, courierSurvives) => {
  const cluster = await Scenario.loggedIn({ members: 1, courierSurvives })
  const { disk } = cluster.member(0)
  await cluster.runFor(60_000)
  cluster.demand(0, true)
  await cluster.until("the request is claimed", () => disk.content.attempts.size > 0)
  if (courierSurvives) {
    // The first write has the server's time, and the second the new pair.
    disk.plan(2, { type: "disk-full" })
    await cluster.until("the journal has the response", () =>
      [...disk.content.attempts.values()].some(({ record }) => record.type === "answered"),
    )
  }
  disk.fill(true)
  await cluster.runFor(60_000)
  expect(cluster.status(0).cause).toBe("store_full")
  expect(cluster.state(0).pair?.generation).toBe(1)
  expect(cluster.at(0).token()).not.toBeNull()

  disk.fill(false)
  await cluster.runFor(60_000)

  expect(cluster.state(0).pair?.generation).toBe(2)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})
