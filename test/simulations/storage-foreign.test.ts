// Something other than a member has written the object of the storage witness.

import { expect, test } from "vitest"

import { pack } from "../../src/io/wire/pack.ts"
import { Apart } from "./storage-household.ts"

test("an object that claims a newer format is replaced when no device has a newer release", async () => {
  const apart = await Apart.paired()
  const { desk, laptop, storage } = apart
  await apart.visits(desk, laptop)
  storage.object &&= { ...storage.object, bytes: pack({ version: 3 }) }

  await apart.open(laptop)
  expect(laptop.status().storageWitness).toBe("outdated")
  await apart.meet()
  apart.part()
  expect(await apart.visits(laptop, desk)).toEqual([true, true])
  expect(apart.harm).toEqual([])
})
