// A storage witness, or one of the two devices that vote with it, leaves the cluster.

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { persistedOf } from "../../cluster/simulate/story/log-reader.ts"
import { endsByAdvice } from "../../cluster/simulate/story/script.ts"
import { writeNote } from "../../src/member/storage-witness/note.ts"
import { Apart } from "./storage-household.ts"

test("a device leaves its vote to a new one only while the other voter is connected", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop, storage } = apart
  await apart.open(laptop)
  storage.callMs = 1_500
  const successor = await home.invite(laptop, "full")
  await home.runFor(15_000)

  await expect(apart.run(laptop, "leave", {})).rejects.toMatchObject({
    code: "NO_QUORUM",
    message: expect.stringContaining('"m0" is not connected'),
  })
  expect(apart.votersOf(laptop)).toEqual(["m0", "m1", "storage"])

  await apart.meet()
  await apart.run(laptop, "leave", {})
  await home.runFor(15_000)
  apart.part()
  expect(await apart.visits(successor, desk)).toEqual([true, true])
  expect(apart.harm).toEqual([])
})

test("each device deletes the bucket's keys once it no longer needs a removed witness", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  const haveKeys = (): readonly boolean[] =>
    home.devices.map(({ member }) => member.disk.durable().blobs.get("witness-keys")?.length === 4)
  for (const { member } of [desk, laptop])
    member.disk.openStorage().writeBlob("witness-keys", Buffer.from("keys"))
  await apart.open(desk)
  await apart.run(desk, "remove", { member: apart.witnessOf(desk), holderIsGone: false })
  await home.runFor(30_000)
  expect(haveKeys()).toEqual([false, true])
  await apart.meet()
  expect(haveKeys()).toEqual([false, false])
})

/** The desk is the only voter, and its user has asked for a new storage witness. Both are off. */
async function withSoleVoter(): Promise<Apart> {
  const apart = await Apart.paired()
  const { desk, home } = apart
  await apart.open(desk)
  await apart.run(desk, "remove", { member: apart.witnessOf(desk), holderIsGone: false })
  await home.runFor(30_000)
  expect(apart.votersOf(desk)).toEqual(["m0"])
  apart.off(desk)
  writeNote(desk.member.disk.openStorage(), { mayAdd: true, wantsVote: true })
  return apart
}

test("a storage witness that is removed as soon as it shows doesn't come back", async () => {
  const apart = await withSoleVoter()
  const { desk, home } = apart
  await apart.on(desk)
  const isConnected = (): boolean => desk.status().members.some((one) => one.connected && !one.self)
  await home.until("the witness is loaded", isConnected)

  await apart.run(desk, "remove", { member: apart.witnessOf(desk), holderIsGone: false })
  await home.runFor(HOUR_MS)

  expect(apart.witnessOf(desk)).toBe("none")
})

test("the only voting device can't leave while only the storage witness is connected", async () => {
  const apart = await withSoleVoter()
  const { desk, home, laptop } = apart
  await apart.on(desk)
  const isConnected = (): boolean => desk.status().members.some((one) => one.connected && !one.self)
  await home.runUntil(isConnected, home.nowMs + 15_000)
  expect([isConnected(), apart.votersOf(desk)]).toEqual([true, ["m0"]])

  await expect(apart.run(desk, "leave", {})).rejects.toMatchObject({
    code: "LAST_VOTER",
    message: expect.stringContaining("no other device is available"),
  })

  await apart.meet()
  await apart.run(desk, "leave", {})
  await home.runFor(15_000)
  apart.part()
  expect(await apart.visits(laptop)).toEqual([true])
})

test("a restored sole voter doesn't elect itself while its network starts", async () => {
  const apart = await withSoleVoter()
  const { member } = apart.desk
  const image = member.disk.image()
  await apart.visits(apart.desk)
  member.restore(image, true)
  const { term } = persistedOf(member).hard

  // Unlike a device's start, this lets the first timers fire before the network is up.
  member.start()
  await apart.home.world.runUntil(apart.home.nowMs + 15_000)

  expect(member.coordinator?.status().cause).toBe("restored")
  expect(persistedOf(member).hard.term).toBe(term)
})

test("a sole voter that leaves after the storage's removal stays until its vote has moved", async () => {
  const apart = await Apart.paired()
  const { desk, home } = apart
  const { network } = home.world
  await apart.meet()
  await apart.run(desk, "remove", { member: apart.witnessOf(desk), holderIsGone: false })
  await home.runFor(60_000)
  const leaver = home.devices.find((one) => one.status().role === "leader")!
  const other = home.devices.find((one) => one !== leaver)!

  network.suspend(other.member.id)
  void leaver.application.shared.run("leave", {}).catch(() => {})
  await home.runFor(2_500)
  network.resume(other.member.id)
  await home.runUntil(() => !leaver.status().members.some(({ self }) => self), home.nowMs + 30_000)
  network.partition([])
  await home.runFor(60_000)

  await apart.meet()
  await home.runFor(2 * HOUR_MS)
  expect(await apart.getsToken(other)).toBe(true)
  expect(leaver.status().cause).toBe("removed")
})

test.each([
  { command: "leave", callMs: 2_000 },
  { command: "leave", callMs: 4_000 },
  { command: "remove", callMs: 4_000 },
] as const)(
  "three connected voters become two by $command if the storage takes $callMs ms for a call",
  async ({ callMs, command }) => {
    const apart = await Apart.paired({ count: 3, optsIn: true })
    const { desk, home, laptop, storage } = apart
    await apart.meet()
    storage.callMs = callMs

    if (command === "leave") await apart.run(desk, "leave", {})
    else await apart.run(laptop, "remove", { member: desk.member.id, holderIsGone: false })
    await home.runFor(2 * HOUR_MS)

    expect(await apart.getsToken(laptop)).toBe(true)
    expect(apart.votersOf(laptop)).toEqual(["m1", "m2", "storage"])
  },
)

test("if a device leaves while the other voter's restore is unnoticed, the advice brings the login back", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  const image = desk.member.disk.image()
  await apart.visits(desk, laptop)
  home.record.restore(desk.member, image, "none")
  await apart.open(laptop)
  await apart.run(laptop, "leave", {})

  await apart.open(desk)

  expect(desk.status()).toMatchObject({ cause: "restored", quorum: false })
  await endsByAdvice(home, [desk.member])
  expect(apart.harm).toEqual([])
})

test("a refresh after the other device has left also vouches for the new keys", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop, storage } = apart
  await apart.visits(laptop, desk)
  await apart.open(laptop)
  await apart.run(laptop, "leave", {})
  apart.off(laptop)
  const { writes } = storage.counts

  await apart.on(desk)
  await home.getToken(desk, { mode: "force" })
  await home.runFor(60_000)

  // The keys, the lock, the election's two, the result, and two changes of the voters.
  expect(storage.counts.writes - writes).toBe(7)
  expect(apart.votersOf(desk)).toEqual(["m0"])
  expect(apart.harm).toEqual([])
})
