// An attempt fails for another reason after the server has rejected a refresh.

import { expect, test } from "vitest"

import { LaterFailure } from "../../../../src/core/refresh/planner/later-failure.ts"
import type { ClusterState, ReportEntry } from "../../../../src/core/refresh/types.ts"
import { LOGIN, state, UNSPENT } from "../fixtures.ts"

const NOW_MS = 5_000
const FAILED: ReportEntry = { type: "report", lock: 2, holder: "a", report: UNSPENT }

function rejected(attempts: number, isOlder: boolean, failures: number): ClusterState {
  const refusals = { attempts, isOlder, networks: [], reason: "unclear" } as const
  return { ...state(LOGIN), failures, lastFailure: "http_400", failureDetails: { refusals } }
}

test("the log keeps the rejection, and the member that made the attempt shows its own cause", () => {
  const later = new LaterFailure()
  expect(later.reported(FAILED, rejected(2, false, 1), NOW_MS).report).toEqual({
    type: "retry-later",
    cause: "http_400",
    refusals: rejected(2, true, 2).failureDetails?.refusals,
    delayMs: 0,
    notBeforeMs: NOW_MS,
  })
  expect(later.causeIn(rejected(2, true, 2))).toBe("ECONNREFUSED")
})

test.for([
  ["another member's attempt has failed since", rejected(2, true, 3)],
  ["the newest failure is a rejection", rejected(3, false, 2)],
  ["the next attempt is a day away", rejected(9, true, 2)],
] as const)("the rejection is shown if %s", ([, after]) => {
  const later = new LaterFailure()
  later.reported(FAILED, rejected(2, false, 1), NOW_MS)
  expect(later.causeIn(after)).toBeNull()
})

test("without a rejection, the report stays as it is", () => {
  expect(new LaterFailure().reported(FAILED, state(LOGIN), NOW_MS)).toBe(FAILED)
})
