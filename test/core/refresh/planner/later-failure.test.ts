// An attempt fails for another reason after the server has rejected a refresh.

import { expect, test } from "vitest"

import { causeForDisplay } from "../../../../src/core/refresh/failure.ts"
import { withEarlierRefusals } from "../../../../src/core/refresh/planner/later-failure.ts"
import type { ClusterState, ReportEntry } from "../../../../src/core/refresh/types.ts"
import { LOGIN, state, UNSPENT } from "../fixtures.ts"

const NOW_MS = 5_000
const FAILED: ReportEntry = { type: "report", lock: 2, holder: "a", report: UNSPENT }

function rejected(attempts: number): ClusterState {
  const refusals = { attempts, isOlder: false, networks: [], reason: "unclear" } as const
  return { ...state(LOGIN), failures: 1, lastFailure: "http_400", failureDetails: { refusals } }
}

test("the report keeps the count of rejections, and names the new cause", () => {
  const { report } = withEarlierRefusals(FAILED, rejected(2), NOW_MS)

  expect(report).toMatchObject({
    type: "retry-later",
    refusals: { attempts: 2, isOlder: true },
    delayMs: 0,
    notBeforeMs: NOW_MS,
  })
  expect(causeForDisplay(report.cause, report)).toBe("ECONNREFUSED")
})

test("the rejection is shown if the next attempt is a day away", () => {
  const { report } = withEarlierRefusals(FAILED, rejected(9), NOW_MS)

  expect(causeForDisplay(report.cause, report)).toBe("refused_unclear_http_400")
})

test("without a rejection, the report stays as it is", () => {
  expect(withEarlierRefusals(FAILED, state(LOGIN), NOW_MS)).toBe(FAILED)
})
