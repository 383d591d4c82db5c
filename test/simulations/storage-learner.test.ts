// A device without a vote, whose quorum is another device and the storage witness.

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { Apart } from "./storage-household.ts"

test("a voter whose last read has failed reads again when a learner needs a leader", async () => {
  const apart = await Apart.paired({ count: 3 })
  const { home, storage } = apart
  await apart.meet()
  const learner = home.devices.find((one) => one.status().role === "learner")!
  const voter = home.devices.find((one) => one !== learner)!
  for (const device of home.devices) apart.off(device)
  storage.fault = () => "request lost"
  await apart.open(voter)
  await apart.open(learner)
  await home.runFor(HOUR_MS / 4)
  storage.fault = () => null

  await home.login(learner)

  expect(voter.status().epoch).toBe(2)
})
