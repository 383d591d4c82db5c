// The generated days of two steps. `npm run test:full` also tries three.

import { expect, test } from "vitest"

import { needToken } from "../../cluster/simulate/days/callers.ts"
import { DayInProgress, liveDay } from "../../cluster/simulate/days/live-day.ts"
import { searchesOf } from "../../cluster/simulate/days/short-days.ts"
import { reportShortDays } from "../../cluster/simulate/short-days-report.ts"

test("every short day keeps the judge's rules", { tags: "full", timeout: 900_000 }, async () => {
  const lines: string[] = []

  await reportShortDays({ searches: searchesOf(2), workers: 1, print: (line) => lines.push(line) })

  expect(lines.filter((line) => line.startsWith("failed"))).toEqual([])
  // These steps do nothing unless the status offers them.
  const totals = lines.find((line) => line.startsWith("in all"))
  const risks = ["recover", "standby-login", "take-over"].map(
    (type) => `risks accepted for ${type}`,
  )
  // Since 0.9.0, these are keys of a report of `quorate/testing`.
  const reasons = [
    "there is no quorum",
    "the lock holder is off or cut off",
    "the server failed",
    "a response was destroyed",
    "the login has ended",
  ].map((reason) => `no token because ${reason}`)
  for (const reached of [
    "advice taken",
    "committers stopped",
    "kills",
    "predictions tested",
    "read-only devices",
    "reinstalls",
    "safe takeovers",
    ...risks,
    ...reasons,
  ])
    expect(totals).toContain(reached)
})

test("a device whose resend has worked without the storage doesn't ask for a login", async () => {
  const hours = ["two hours pass", "m0 needs a token", "two hours pass", "m0 needs a token"]
  const begun = await DayInProgress.after([
    "revokes previous",
    "m0 meets a 502",
    "the storage fails",
    ...hours,
  ])
  const { day } = begun
  const device = day.home.devices[0]!

  expect(day.around.lastSeenOn(device)).toMatchObject({ stage: "connecting", cause: "no_quorum" })
  await begun.take("the storage is back")
  expect(await needToken(day, device)).not.toBeNull()
  expect(day.violation).toBeNull()
})

test.each([
  [
    "the status isn't silent for longer if a catch-up brings an expired token",
    "m0 has its token rejected, m0 loses power with a new token, two hours pass",
  ],
  [
    "a device without a login finds the other's when the storage is back",
    "m0 logs out, m1 logs in, m0 shuts down, the storage fails, m0 needs a token, the storage is back",
  ],
  [
    "a device without a login needs no new one when the storage is back",
    "m0 logs out, m1 logs in, m0 shuts down, the storage fails, m0 needs a token, the storage is back, m0 ensures a login",
  ],
  [
    "a revocation after an outage of the storage names the other device's newer login",
    "m1 logs in, the storage fails, m0 takes over if that is safe, two hours pass, the storage is back, m0 logs out and revokes",
  ],
  [
    "a device that has slept through a login finds it with its first call",
    "three computers, no storage, m0 logs out, m2 sleeps, m1 logs in, m2 needs a token",
  ],
  [
    "the request for a login returns to the screen after a gap in the quorum",
    "fast storage, two hours pass, m0 meets a 502, the storage slows down, m0 leaves, m0 shuts down",
  ],
  [
    "a logout stays on the screen when the leader quits",
    "three computers, no storage, m0 logs out offline and shuts down, m0 needs a token, m1 quits",
  ],
  [
    "a device notices that the other has got past a rejection of the client",
    "m1 meets unauthorized_client, m0 needs a token, m1 forces a refresh, m0 has its token rejected",
  ],
])("%s", async (_, steps) => {
  const { violation } = await liveDay(["revokes previous", ...steps.split(", ")])

  expect(violation).toBeNull()
})
