// Every short day of two computers that never meet. `npm run test:full` tries four steps.

import { expect, test } from "vitest"

import { takeStep } from "../../cluster/simulate/days/day-steps.ts"
import { OrdinaryDay } from "../../cluster/simulate/days/ordinary-day.ts"
import { liveShortDay } from "../../cluster/simulate/days/short-days.ts"
import { reportShortDays } from "../../cluster/simulate/short-days-report.ts"

test("any two steps keep the judge's rules", { tags: "long" }, async () => {
  const lines: string[] = []

  await reportShortDays({ depth: 2, workers: 1, print: (line) => lines.push(line) })

  expect(lines.filter((line) => line.startsWith("failed"))).toEqual([])
  expect(lines).toContainEqual(
    expect.stringMatching(/up to 2 steps: .*days \d{3}.*situations \d{3}/),
  )
})

test("a device whose resend has worked without the storage doesn't ask for a login", async () => {
  const habits = { hasOneGrant: false, revokesPrevious: true, revokesFamily: false }
  const day = await OrdinaryDay.begin({ devices: 2, habits, seed: 1 })
  const device = day.home.devices[0]!
  const hours = ["two hours pass", "m0 needs a token", "two hours pass", "m0 needs a token"]

  for (const step of ["m0 gets a 502 for a refresh", "the storage fails", ...hours])
    await takeStep(day, step)

  expect(day.around.lastSeenOn(device)).toMatchObject({ stage: "connecting", cause: "no_quorum" })
  await takeStep(day, "the storage is back")
  expect(await day.needToken(device)).not.toBeNull()
  expect(day.violation).toBeNull()
})

test("the status isn't silent for longer if a catch-up brings an expired token", async () => {
  const steps = ["m0 has its token rejected", "m0 loses power with a new token", "two hours pass"]

  const { violation } = await liveShortDay({ server: "several grants", steps, hasEnd: true })

  expect(violation).toBeNull()
})

test.each([
  [
    "a device without a login finds the other's when the storage is back",
    "m0 logs out, m1 logs in, m0 quits, the storage fails, m0 needs a token, the storage is back",
  ],
  [
    "a device without a login needs no new one when the storage is back",
    "m0 logs out, m1 logs in, m0 quits, the storage fails, m0 needs a token, the storage is back, m0 ensures a login",
  ],
  [
    "a revocation after an outage of the storage names the other device's newer login",
    "m1 logs in, the storage fails, m0 takes over if that is safe, two hours pass, the storage is back, m0 logs out and revokes",
  ],
])("%s", async (_, day) => {
  const steps = day.split(", ")

  const { violation } = await liveShortDay({ server: "several grants", steps, hasEnd: true })

  expect(violation).toBeNull()
})
