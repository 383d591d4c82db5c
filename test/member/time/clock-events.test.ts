// One rule dates every token: whatever happens to the clocks, a program gets a valid token, is not
// told a longer life than the token has, and causes no series of refreshes.
// @module-tag long

import { describe, expect, test } from "vitest"

import { HOUR_MS, MINUTE_MS, Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import type { RouteFaults } from "../../../cluster/simulate/world/request.ts"
import { LIFE_MS, SECOND_API, WAYS } from "./token-ways.ts"

const NIGHT_MS = 9 * HOUR_MS
/** A `Date` and the claims of an ID token have whole seconds. */
const ROUNDING_MS = 2_000

type Step = (home: Scenario) => unknown

const pause =
  (ms: number): Step =>
  async (home) => {
    home.device(0).pause()
    await home.runFor(ms)
    home.device(0).wake()
  }
const step =
  (ms: number): Step =>
  (home) =>
    home.device(0).jumpClock(ms)
/** Two jumps look like one unless the processes read their clocks in between. */
const use: Step = (home) => (home.at(0).used(), home.runFor(10_000))
const restart: Step = (home) => (home.device(0).exit(), home.finish(home.device(0).start()))
const reboot: Step = (home) => (home.device(0).losePower(), home.finish(home.device(0).start()))

/** Each happens when the tokens are 20 minutes old. */
const EVENTS: Readonly<Record<string, readonly Step[]>> = {
  "a pause within the tokens' life": [pause(15 * MINUTE_MS)],
  "a pause of a night": [pause(NIGHT_MS)],
  "a step forward by 20 s": [step(20_000)],
  "a step forward by a night": [step(NIGHT_MS)],
  "a step back by a night": [step(-NIGHT_MS)],
  "a step back, and a pause": [step(-NIGHT_MS), use, pause(2 * HOUR_MS)],
  "a restart": [restart],
  "a pause, and a restart": [pause(NIGHT_MS), restart],
  "a reboot": [reboot],
}

/** The server's `Date` from the event on. */
const DATES: Readonly<Record<string, Partial<RouteFaults>>> = {
  right: {},
  missing: { hidesDate: true },
  "an hour behind": { dateErrorMs: -HOUR_MS },
  "an hour behind in the metadata only": { timeErrorMs: -HOUR_MS },
  "ten minutes ahead": { dateErrorMs: 10 * MINUTE_MS },
}

/** A device that has learnt the server's time, and has new tokens of each kind. */
async function device(): Promise<Scenario> {
  const home = await Scenario.withDevices({ invited: [], targets: [SECOND_API] })
  const idTokenClaims = (): object => {
    const iat = Math.floor(home.wallMs / 1_000)
    return { iat, exp: iat + LIFE_MS / 1_000 }
  }
  home.world.server.setFaults({ subject: "ada", idTokenClaims })
  await home.getToken(0, { mode: "force" })
  await home.getToken(0, SECOND_API)
  return home
}

describe.each(Object.entries(EVENTS))("after %s", (_, steps) => {
  describe.each(Object.entries(DATES))("with a `Date` that is %s", (_, route) => {
    test.each(Object.entries(WAYS))("%s", async (_, connect) => {
      const home = await device()
      let ask = await connect(home)
      await ask()
      await home.runFor(20 * MINUTE_MS)
      const { application } = home.device(0)
      const { counts } = home.world.server
      const before = counts.posts

      home.world.setRoute(route)
      for (const happen of steps) await happen(home)
      if (home.device(0).application !== application) ask = await connect(home)

      for (const waitMs of [0, 10_000, 25 * MINUTE_MS, 20 * MINUTE_MS]) {
        await home.runFor(waitMs)
        const { toldMs = 1, trueMs } = await ask()
        expect(trueMs).toBeGreaterThan(0)
        expect(toldMs).toBeGreaterThan(0)
        expect(toldMs).toBeLessThan(trueMs + ROUNDING_MS)
      }
      // Each of the two APIs may need one refresh for the event, and one by the schedule.
      expect(counts.posts - before).toBeLessThanOrEqual(4)
    })
  })
})

describe("an ID token that a refresh doesn't replace", () => {
  test.each(Object.entries(DATES).slice(0, 3))(
    "keeps its expiry through a pause, with a `Date` that is %s",
    async (_, route) => {
      const home = await device()
      const { session } = home.device(0).application
      const { expiresAt } = await home.finish(session.idToken())
      home.world.server.setFaults({ subject: undefined })
      home.world.setRoute(route)
      await pause(15 * MINUTE_MS)(home)

      for (let refreshes = 0; refreshes < 2; refreshes += 1) {
        await home.getToken(0, { mode: "force" })
        const carried = await home.finish(session.idToken())
        expect(Math.abs(carried.expiresAt - expiresAt)).toBeLessThan(ROUNDING_MS)
        await home.runFor(5 * MINUTE_MS)
      }
      await pause(NIGHT_MS)(home)

      await expect(home.finish(session.idToken())).rejects.toMatchObject({ code: "NO_ID_TOKEN" })
    },
  )
})
