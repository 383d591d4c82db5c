// What the user of a cluster with a storage witness is told, in virtual time.

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/availability/household.ts"
import { describeStage } from "../../src/core/refresh/status/describe.ts"
import { Apart } from "./storage-household.ts"

test("an outage of the storage is named, and no standby login is offered", async () => {
  const apart = await Apart.paired()
  const { desk, home, storage } = apart
  await home.runFor(2 * HOUR_MS)
  storage.fault = () => "request lost"
  await apart.on(desk)

  expect(await apart.getsToken(desk, 60_000)).toBe(false)

  expect(desk.status().standby).toBeUndefined()
  const banner = describeStage(desk.status())
  expect(banner.detail).toBe("the storage doesn't respond")
  expect(banner.button).toBeUndefined()
})
