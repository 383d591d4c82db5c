// A device with a storage witness whose own store fails, in virtual time.

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { Apart } from "./storage-household.ts"

test("a device whose own disk is full doesn't blame the storage, and continues later", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  await apart.visits(desk)
  // The disk fills during the first read, so the note about that read is the write that fails.
  apart.storage.callMs = 4_000
  await apart.on(laptop)
  await home.runFor(3_900)
  laptop.member.disk.fill(true)
  await home.runFor(500)
  expect(laptop.status().cause).toBe("store_full")
  expect(laptop.status().storageWitness).not.toBe("unreachable")

  laptop.member.disk.fill(false)
  await home.runFor(2 * HOUR_MS)
  expect(await apart.getsToken(laptop)).toBe(true)
  expect(apart.harm).toEqual([])
})
