import { expect, test } from "vitest"

import { matchDate, parseDate } from "../../../src/core/oauth/dates.ts"

test.each([
  ["2030-03-14T09:26:53Z", "2030-03-14T09:26:53Z", true],
  ["2030-03-14 09:26:53-02:30", "2030-03-14T11:56:53Z", true],
  ["2030-03-14 09:26:53 +01", "2030-03-14T08:26:53Z", true],
  ["3/14/2030 9:26:53 PM", "2030-03-14T21:26:53Z", false],
  ["3/3/2030 12:26:53 AM", "2030-03-03T00:26:53Z", false],
  ["3/3/2030 09:26", "2030-03-03T09:26:00Z", false],
  ["14/3/2030 09:26", "2030-03-14T09:26:00Z", false],
  ["04.03.2030 09:26", "2030-03-04T09:26:00Z", false],
])("%s is read as %s", (text, iso, hasZone) => {
  expect(parseDate(text)).toEqual({ ms: Date.parse(iso), hasZone })
})

test("a date with two meanings needs a time near it", () => {
  const [march, april] = [Date.parse("2030-03-04T09:00Z"), Date.parse("2030-04-03T09:00Z")]

  expect(parseDate("3/4/2030 09:00")).toBeNull()
  expect(matchDate("3/4/2030 09:00", march)?.wallMs).toBe(march)
  expect(matchDate("3/4/2030 09:00", april)?.wallMs).toBe(april)
})
