// A forced refresh on a device that hasn't heard of the other device's refreshes.
// @module-tag long

import { expect, test } from "vitest"

import { REFRESHES_MAX } from "../../src/core/refresh/state/refresh-limit.ts"
import { Apart } from "./storage-household.ts"

test.for([
  ["refreshes after it has caught up", 1, 1, undefined],
  ["returns the newest token at the rate limit", REFRESHES_MAX, 0, "force"],
] as const)("a forced call on an idle device %s", async ([, missed, refreshes, unmet]) => {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  await apart.open(laptop)
  await apart.open(desk)
  for (let count = 0; count < missed; count += 1) await home.getToken(desk, { mode: "force" })
  await home.runFor(5_000)
  const { generation } = desk.status()

  const token = await home.getToken(laptop, { mode: "force" })

  expect([token.generation - generation, token.unmet]).toEqual([refreshes, unmet])
})
