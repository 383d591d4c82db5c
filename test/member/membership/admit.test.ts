// How a member joins a running cluster. One entry admits it and contains its keys, and the leader
// sends it the log.

import { expect, test } from "vitest"

import { decodeAdmission } from "../../../src/io/wire/admission.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const roles = (cluster: Scenario, seenBy = 0): readonly string[] =>
  cluster.status(seenBy).members.map(({ name, role }) => `${name} ${role}`)

test("a new device joins as a learner and has the cluster's current token", async () => {
  const cluster = await Scenario.loggedIn()

  const newcomer = await cluster.admit(1)
  await cluster.until("it has the token", () => cluster.all("1.1"))

  expect(roles(cluster, newcomer)).toEqual(["m0 voter", "m1 voter", "m2 voter", "m3 learner"])
  expect(cluster.status(newcomer)).toMatchObject({ role: "learner", stage: "ready" })
})

test("a new device gets the log as a snapshot, and can then refresh for all", async () => {
  const cluster = await Scenario.loggedIn()
  for (const currentPair of ["1.2", "1.3", "1.4"]) {
    cluster.demand(0, true)
    await cluster.until(`all have ${currentPair}`, () => cluster.all(currentPair))
  }
  const newcomer = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.4"))

  cluster.demand(newcomer, true)
  await cluster.until("all have its pair", () => cluster.all("1.5"))

  expect(cluster.at(newcomer).token()?.refreshedHere).toBe(true)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 4, sentTwice: 0 })
})

test("a cluster of one admits two more devices, and all three restart with the token", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.admit(0)
  await cluster.admit(1)
  await cluster.until("all have the token", () => cluster.all("1.1"))

  for (const member of cluster.members) member.crash()
  for (const member of cluster.members) member.start()
  await cluster.until("all have it again", () => cluster.heads().length === 3 && cluster.all("1.1"))
  cluster.demand(2, true)

  await cluster.until("all have a newer one", () => cluster.all("1.2"))
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

test("a device that is admitted twice is one member", async () => {
  const cluster = await Scenario.loggedIn()
  const { newcomer } = cluster.world.arrive()
  const first = cluster.at(0).admit(newcomer)
  await cluster.finish(first)
  const again = cluster.at(1).admit(newcomer)
  await cluster.finish(again)

  expect(decodeAdmission(await again).member).toBe(decodeAdmission(await first).member)
  expect(roles(cluster)).toHaveLength(4)
})

test("a device with another one's name gets a number behind it", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  for (let count = 0; count < 2; count += 1) {
    const { newcomer } = cluster.world.arrive()
    await cluster.finish(cluster.at(0).admit({ ...newcomer, name: "m0" }))
  }

  expect(cluster.status(0).members.map(({ name }) => name)).toEqual(["m0", "m0-2", "m0-3"])
})

test("an owner-only member opens access tokens only, and may not admit a full member", async () => {
  const cluster = await Scenario.loggedIn()
  const owner = await cluster.admit(0, "owner-only")
  await cluster.until("it has the token", () => cluster.all("1.1"))

  const admitted = cluster.at(owner).admit(cluster.world.arrive().newcomer)

  await expect(admitted).rejects.toMatchObject({ code: "DECLINED", kind: "refused" })
})

test("a login on an owner-only member is rejected, and the error names the members that can log in", async () => {
  const cluster = await Scenario.loggedIn()
  const owner = await cluster.admit(0, "owner-only")
  await cluster.until("it has the token", () => cluster.all("1.1"))

  const login = cluster.login(owner)

  const names = cluster
    .status(0)
    .members.flatMap(({ capability, name }) => (capability === "full" ? [name] : []))
  await expect(login).rejects.toMatchObject({
    code: "DECLINED",
    hint: `log in on ${names.join(" or ")}`,
  })
})

test("admitting a device with an invalid key or address fails with the names of the fields", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const { newcomer } = cluster.world.arrive()

  const admitted = cluster.at(0).admit({ ...newcomer, key: "z6Mk", addresses: ["nowhere"] })

  await expect(admitted).rejects.toThrow(/key: must be a member key.*addresses\.0: must be/)
})

test("a device that is admitted while another one leaves can open all later tokens", async () => {
  for (const laterMs of [0, 2, 4, 6, 8, 10, 12, 15, 20, 25, 30, 40]) {
    const cluster = await Scenario.loggedIn({ members: 4 })
    // The keys that the others then make may not include the new member yet.
    const left = cluster.at(3).leave()
    await cluster.runFor(laterMs)
    const newcomer = await cluster.admit(1)
    await cluster.finish(left)
    cluster.demand(0, true)

    const hasNewer = (): boolean => /1\.[2-9]/.test(cluster.heads()[newcomer] ?? "")
    await cluster.until(`it has the new token, ${laterMs} ms later`, hasNewer)
    expect(cluster.status(newcomer).stage).toBe("ready")
  }
})
