// One refresh gets a 5xx, and the other device never reaches its holder.
// @module-tag long

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { advise } from "../../src/core/status/advice.ts"
import { describeStage } from "../../src/core/status/describe.ts"
import { Apart } from "./storage-household.ts"

const MINUTE_MS = 60_000

async function afterOutage(): Promise<Apart> {
  const apart = await Apart.paired()
  const { home, laptop } = apart
  await home.runFor(2 * HOUR_MS)
  await apart.open(laptop)
  home.world.server.habits = { ...home.world.server.habits, head: "works" }
  home.world.server.setFaults({ outage: { status: 503 } })
  await apart.getsToken(laptop, 10_000)
  // The resends after 2 and 20 s fail too, although their probes succeed.
  await home.runFor(25_000)
  home.world.server.setFaults({ outage: null })
  return apart
}

test("the holder warns that the others depend on it, until it has resent", async () => {
  const { home, laptop } = await afterOutage()
  expect(describeStage(laptop.status()).advice).toMatchObject({
    code: "stay-on",
    text: expect.stringMatching(/until .*\d\d:\d\d/),
  })

  await home.runFor(3 * MINUTE_MS)

  expect(describeStage(laptop.status()).advice).toBeUndefined()
})

test("the other device offers a takeover only when it can't race the holder's resend", async () => {
  const apart = await afterOutage()
  const { desk, home, laptop } = apart
  apart.off(laptop)
  await apart.open(desk)

  await apart.getsToken(desk, 10_000)
  await home.runFor(3 * MINUTE_MS)
  expect(desk.status().takeoverAdvised).toBeUndefined()
  await home.runFor(3 * MINUTE_MS)

  const { actions, advice } = describeStage(desk.status())
  expect([actions.at(-1)?.type, advice]).toEqual(["take-over", undefined])
  const steps = advise(desk.status()).steps.map(({ type }) => type)
  expect(steps).toEqual(["open-holder", "log-in", "take-over"])
  await apart.run(desk, "take-over", { preview: false })
  await home.runFor(15_000)
  expect(await apart.getsToken(desk)).toBe(true)
  expect(await apart.visits(laptop)).toEqual([true])
  expect(home.world.server.counts.revoked).toBe(0)
})
