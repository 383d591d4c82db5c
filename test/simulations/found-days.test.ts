// Days on which the simulator has found a fault. They are recorded by their steps, because a new
// kind of step changes what a seed draws.

import { expect, test } from "vitest"

import { DayInProgress, liveDay } from "../../cluster/simulate/days/live-day.ts"

const DAYS: Readonly<Record<string, string>> = {
  "a backoff ends with a sleep":
    "m0 meets a 521, m0 meets a 521, m0 wakes after two hours, m0 needs a token",
  "a holder that waits for its response finds the other device's new login":
    "m1 meets a lost response, m0 logs in, m1 needs a token",
  "an old rejection isn't shown while the next attempt begins":
    "m1 shuts down, m0 meets a CDN's challenge, m1 needs a token, five minutes pass, m1 needs a token",
  "a device that loses the race for the lock soon reads the result":
    "m0 meets a 521, m1 waits through 100 s without the server",
  "a lock request that is lost at a wake is repeated at once":
    "m1 meets a 407, m1 meets a 407, all sleep for three months, m1 needs a token",
  "a caller whose token the server won't replace yet gets the other device's new login":
    "m1 meets a server that refuses early refreshes, m0 logs in, m1 needs a token",
  "the same goes for a later token of such a login":
    "m1 meets a server that refuses early refreshes, two hours pass, m1 has its token rejected, m0 logs in, m1 needs a token",
  "no attempt is predicted while the request of an earlier run is under way":
    "three computers, no storage, m1 meets a lost request, m1 restarts",
  "a device without a caller doesn't blame a holder that has finished":
    "m0 confirms a safe takeover after the other lost power, m1 needs a token, two hours pass",
  "a device that wakes reads the storage before it gives up on a holder":
    "m0 meets a 502, m1 needs a token, all sleep for three months, m0 logs in, m1 comes home",
  "a holder without a caller resends for a device that can't ask it":
    "m0 meets a 502, m0 shuts down, m0 comes home, two hours pass, m1 needs a token",
  "a wait goes on when the application takes over from its committer":
    "three computers, no storage, m2 logs out offline and shuts down, m1 goes away, m0 has its token rejected, m0 restarts",
  "a captive portal doesn't confirm a revocation": "m0 revokes and meets a captive portal",
}

test.each(Object.entries(DAYS))("%s", async (_, steps) => {
  expect((await liveDay(steps.split(", "))).violation).toBeNull()
})

test("an old rejection fails no call while its lock is on the way to a distant peer", async () => {
  const { day } = await DayInProgress.after([
    "three computers",
    "no storage",
    "two hours pass",
    "m0 meets a 403",
  ])
  const { home } = day
  const device = home.devices[0]!
  home.world.network.setFaults({ delayMs: [400, 400] })

  const token = await home.getToken(device, { timeoutMs: 60_000 })

  expect(token.source).toBe("refresh")
})
