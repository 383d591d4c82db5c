// Two devices that share only the storage witness still see when the other one was active.
// @module-tag long

import { expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { describeDevices } from "../../src/core/status/describe.ts"
import { LINES_MAX, OLDER_LINES_MAX } from "../../src/core/refresh/state/audit-log.ts"
import { Apart } from "./storage-household.ts"

const lastActiveOn = (device: Device): number | null | undefined =>
  describeDevices(device.status()).find(({ self }) => !self)?.lastActive

test("a refresh through the storage counts, also once the audit log has dropped it", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  await apart.visits(desk)
  await apart.open(laptop)
  const agoMs = laptop.application.clock.wallMs() - (lastActiveOn(laptop) ?? 0)
  expect(agoMs).toBeGreaterThan(0)
  expect(agoMs).toBeLessThan(60_000)
  const atMs = lastActiveOn(laptop) ?? 0

  for (let count = 0; count < LINES_MAX / 2 + OLDER_LINES_MAX + 2; count += 1) {
    await home.runFor(60_000)
    await home.getToken(laptop, { mode: "force" })
  }
  apart.off(laptop)
  await apart.open(laptop)

  expect(lastActiveOn(laptop)).toBeCloseTo(atMs, -4)
})
