// `revoked` is false whenever a grant may have been missed. The server ignores replaced tokens.

import { expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { Apart } from "./storage-household.ts"

async function paired(): Promise<Apart> {
  const apart = await Apart.paired()
  const { server } = apart.home.world
  server.habits = { ...server.habits, revokesFamily: false }
  return apart
}

async function removeStolen({ desk, home }: Apart, { member }: Device): Promise<boolean | null> {
  const removal = desk.application.session.removeMember(member.id, { compromised: true })
  return (await home.finish(removal)).revoked
}

test.each([true, false])("a logout from an old state, with the storage: %s", async (hasStorage) => {
  const apart = await paired()
  const { desk, home, laptop, storage } = apart
  await apart.visits(desk)
  storage.unreachableFrom.add(laptop.member)
  await apart.open(laptop)
  if (hasStorage) storage.unreachableFrom.clear()

  expect(await apart.run(laptop, "revoke", {})).toBe(hasStorage)
  expect(home.world.server.isRevoked(1)).toBe(hasStorage)
})

test("a logout after another device has refreshed and logged out without revoking", async () => {
  const apart = await paired()
  const { desk, home, laptop, storage } = apart
  await apart.visits(desk, desk)
  await apart.open(desk)
  await apart.run(desk, "logout", {})
  await home.runFor(60_000)
  // This write replaces the newer pairs by a snapshot.
  await apart.run(desk, "logout", {})
  storage.unreachableFrom.add(laptop.member)
  await apart.open(laptop)
  storage.unreachableFrom.clear()

  expect(await apart.run(laptop, "revoke", {})).toBe(false)
  expect(home.world.server.isRevoked(1)).toBe(false)
})

test.each([
  ["before", false],
  ["after", true],
])("the removal of a stolen device that joined %s the last login: %s", async (when, expected) => {
  const apart = await paired()
  const { desk, home, laptop } = apart
  await apart.open(desk)
  await home.login(desk)
  const stolen = when === "before" ? laptop : await home.invite(desk, "full")

  expect(await removeStolen(apart, stolen)).toBe(expected)
})

test("the removal of a device that was stolen during its refresh", async () => {
  const apart = await paired()
  const { desk, home, laptop } = apart
  const { server } = home.world
  await apart.open(laptop)
  const { posts } = server.counts
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.runUntil(() => server.counts.posts > posts, home.nowMs + 60_000)
  apart.off(laptop)
  await apart.open(desk)

  expect(await removeStolen(apart, laptop)).toBe(false)
  expect(server.isRevoked(1)).toBe(false)
})

test("a logout that overtakes the report of a response that a crash has lost", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const { server } = cluster.world
  server.habits = { ...server.habits, revokesFamily: false }
  cluster.demand(0, true)
  await cluster.until("the request has arrived", () => server.counts.posts > 0)
  cluster.member(0).crashMachine()
  cluster.member(0).start()

  expect(await cluster.finish(cluster.at(0).revoke())).toBe(false)
  expect(server.isRevoked(1)).toBe(false)
})

test("a logout after this device has lost the response to its refresh", async () => {
  const apart = await paired()
  const { home, laptop } = apart
  const { server } = home.world
  await apart.open(laptop)
  const { posts } = server.counts
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.runUntil(() => server.counts.posts > posts, home.nowMs + 60_000)
  apart.off(laptop)
  await apart.open(laptop)

  expect(await apart.run(laptop, "revoke", {})).toBe(false)
  expect(server.isRevoked(1)).toBe(false)
})

test.each([true, false])("a logout repeated after a restart, lock held: %s", async (isHeld) => {
  const apart = await paired()
  const { desk, home, laptop } = apart
  const { server } = home.world
  await apart.open(laptop)
  const { posts } = server.counts
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.runUntil(() => server.counts.posts > posts, home.nowMs + 60_000)
  if (!isHeld) await home.runFor(15_000)
  apart.off(laptop)
  await apart.open(desk)
  home.world.setRoute({ requestLost: 1 })
  await apart.run(desk, "revoke", {})
  apart.off(desk)
  await apart.open(desk)
  await home.runFor(35_000)
  home.world.setRoute({ requestLost: 0 })

  expect(await apart.run(desk, "revoke", {})).toBe(!isHeld)
  expect(server.isRevoked(1)).toBe(!isHeld)
})

test.each([37_000, 74_000, 111_000])(
  "a revocation that is retried after an outage of %i ms spares a newer login of the same grant",
  async (outageMs) => {
    const apart = await Apart.paired()
    const { desk, home, laptop } = apart
    const { server } = home.world
    server.habits = { ...server.habits, hasOneGrant: true }
    await apart.open(laptop)
    laptop.member.offline = true
    await apart.run(laptop, "revoke", {})
    await apart.open(desk)
    const { family } = await home.login(desk)
    await home.runFor(outageMs)

    laptop.member.offline = false
    await home.runFor(HOUR_MS)

    expect(server.isRevoked(family)).toBe(false)
  },
)
