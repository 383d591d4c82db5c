import { expect, test } from "vitest"

import { UncommittedDoubt } from "../../../../src/core/refresh/planner/uncommitted-doubt.ts"
import type { ReportEntry } from "../../../../src/core/refresh/types.ts"
import { DOUBT, lockInDoubt, report, UNSPENT } from "../fixtures.ts"

const OPEN = { ...lockInDoubt(), doubt: null }
const AT = { now: 1_000, uptime: 1_000, wall: 51_000 }

function reported(sentAgoMs: number | null = 400): UncommittedDoubt {
  const doubt = new UncommittedDoubt()
  doubt.reported(report(7, DOUBT) as ReportEntry, sentAgoMs, AT)
  return doubt
}

test.each([
  ["at once", AT, 50_600],
  ["after a sleep", { now: 1_000, uptime: 61_000, wall: 111_000 }, 50_600],
  ["after a correction of the clock", { ...AT, wall: 21_000 }, 20_600],
])("the holder knows the age of a request that the log lacks %s", (_, at, sentAtMs) => {
  expect(reported().addTo(OPEN, at)?.doubt).toMatchObject({ sentAtMs, sinceMs: sentAtMs + 400 })
})

test("a request of unknown age opens no grace period", () => {
  expect(reported(null).addTo(OPEN, AT)?.doubt?.sentAtMs).toBeNull()
})

test("failed resends are counted, and don't restart the grace period", () => {
  const doubt = reported()
  const later = { now: 9_000, uptime: 9_000, wall: 59_000 }
  for (const sends of [2, 3])
    doubt.reported(report(7, { ...DOUBT, cause: "http_502", sends }) as ReportEntry, 0, later)

  expect(doubt.addTo(OPEN, later)).toMatchObject({
    doubt: { cause: "http_502", sends: 3, sentAtMs: 50_600, sinceMs: 51_000 },
    givenUpMs: 59_000,
  })
})

test.each([
  ["has the report", lockInDoubt()],
  ["has another lock", { ...OPEN, number: 8 }],
  ["has no lock", null],
])("a report adds nothing once the log %s", (_, lock) => {
  expect(reported().addTo(lock, AT)).toEqual(lock)
})

test("a request that didn't use the token leaves no doubt", () => {
  const doubt = new UncommittedDoubt()
  doubt.reported(report(7, UNSPENT) as ReportEntry, null, AT)

  expect([doubt.isAbout(OPEN), reported().isAbout(OPEN)]).toEqual([false, true])
})
