// A storage witness, or one of the two devices that vote with it, leaves the cluster.

import { expect, test } from "vitest"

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
