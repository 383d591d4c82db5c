// A desktop at home and one at work both run, and share only the storage witness. They want each
// new token at the same moment, so one of them loses the race for the refresh lock.

import { expect, test } from "vitest"

import { MINUTE_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { advise } from "../../src/core/status/advice.ts"
import { Apart } from "./storage-household.ts"

const ROUNDS = 4

async function running(callMs: number): Promise<Apart> {
  const options = { hasCommitter: true, hasStorageWitness: true, lifetimeSeconds: 60 }
  const home = await Scenario.withDevices({ ...options, invited: ["full"], patienceMs: MINUTE_MS })
  const apart = new Apart(home)
  for (const device of home.devices) {
    await apart.open(device)
    await apart.getsToken(device)
  }
  await home.runFor(2 * MINUTE_MS)
  apart.storage.callMs = callMs
  return apart
}

async function race({ home }: Apart): Promise<void> {
  for (let round = 0; round < ROUNDS; round += 1) {
    const calls = home.devices.map((one) => one.application.session.getToken({ failFast: true }))
    await home.finish(Promise.all(calls))
    await home.runFor(2 * MINUTE_MS)
  }
}

test("the device that loses the race writes nothing afterwards", async () => {
  const apart = await running(1_000)
  const { home, storage } = apart
  const writes = (): number => storage.counts.writes - storage.counts.conflicts
  const before = { writes: writes(), refreshes: home.world.server.counts.refreshes }

  await race(apart)

  expect(storage.counts.conflicts).toBeGreaterThanOrEqual(ROUNDS)
  expect(writes() - before.writes).toBe(2 * (home.world.server.counts.refreshes - before.refreshes))
  expect(apart.harm).toEqual([])
})

test("neither a status nor failFast blames the network while a slow storage answers", async () => {
  const apart = await running(7_000)
  const reasons = new Set<string | null>()
  for (const { application } of apart.home.devices) {
    application.session.subscribe((event) => {
      if (event.type === "status" && event.status.stage !== "ready")
        reasons.add(advise(event.status).reason)
    })
  }

  await race(apart)

  expect(reasons).toContain("token_pending")
  expect(reasons).not.toContain("no_quorum")
})
