import { expect, test } from "vitest"

import {
  excessOfPresentation,
  gradeByDuration,
  gradeOf,
  presentation,
  PRESENTATION_DAYS,
} from "../../cluster/simulate/days/grades.ts"
import { DayInProgress, liveDay } from "../../cluster/simulate/days/live-day.ts"

const FLASH = presentation("rule 7: m0 shows a banner")

test.each([
  [10_000, "presentation", false],
  [20_000, "progress", true],
])("a banner that is wrong for %i ms is a finding of %s", async (ms, grade, isOver) => {
  const { day } = await DayInProgress.after(["fast storage"])
  const endMs = day.home.nowMs + ms

  day.judgeBanner(day.home.devices[0]!, () => (day.home.nowMs < endMs ? FLASH : null))
  await day.pause()

  expect([gradeOf(day.violation!), day.isOver]).toEqual([grade, isOver])
  expect(PRESENTATION_DAYS in day.counts).toBe(!isOver)
})

test("an ungraded finding counts as safety, and no earlier flash hides it", async () => {
  const { day } = await DayInProgress.after(["fast storage"])

  day.report(FLASH)
  day.report("rule 9: something new")

  expect([gradeOf(day.violation!), day.isOver]).toEqual(["safety", true])
})

test("separate flashes don't add up", () => {
  const looks = Array.from({ length: 40 }, (_, at) => (at % 10 === 0 ? null : FLASH))

  expect(looks.map(gradeByDuration())).toEqual(looks)
})

test("presentation blocks above 2 % of the days", () => {
  expect(excessOfPresentation({ days: 100, [PRESENTATION_DAYS]: 2 })).toBeNull()
  expect(gradeOf(excessOfPresentation({ days: 100, [PRESENTATION_DAYS]: 3 })!)).toBe("safety")
})

/** The product does what the manual says, or can't know better. */
const ACCEPTED = {
  "a leader that hasn't heard of its successor may serve the previous token":
    "three computers, m2 comes home, m0 follows the advice, m1 comes home, m2 is killed before it commits a token, m1 waits through 15 s without the server, m0 is killed during a refresh, m2 loses power with a new token",
  "a refresh that couldn't be committed counts for the rate limit":
    "m0 restarts, two hours pass, m0 meets a 502, m0 needs a token, the storage fails, m0 meets a 404",
  "a call may time out just before it reads another device's failure":
    "two months pass, m1 meets a CDN's challenge, m0 meets missing metadata",
  "a holder that is apart and waits for a slow response looks absent":
    "seed 300043, the storage is back, m1 meets a 409, m0 meets a slow response",
  "a call learns of a logout only when that is committed":
    "fast storage, revokes previous, m0 meets a 502, the storage fails, m1 logs out, m1 needs a token, m1 needs a token, m1 needs a token, m1 needs a token, the storage is back",
  "a token is pending as soon as the wait for an earlier request ends":
    "m1 meets a 502, m1 waits for the recovery, the storage fails, m1 quits and stops its committer, m0 meets a slow response, m1 follows the advice",
  "a forced call shares a refresh that is in flight":
    "seed 801013, three computers, fast storage, one grant, m1 logs in, the provider ends the grant, m1 logs in, m1 forces a refresh, m0 loses power with a new token, m2 follows the advice, m0 follows the advice, all sleep for three months, m2 sleeps, m2 meets a 409, m2 forces a refresh",
  "a revocation is unconfirmed while an earlier one is pending":
    "m0 is updated with another server, m0 follows the advice, m1 revokes and meets a 429, m1 follows the advice, m1 logs out and revokes",
}

test.each(Object.entries(ACCEPTED))("the judge accepts that %s", async (_, steps) => {
  expect((await liveDay(steps.split(", "))).violation).toBeNull()
})
