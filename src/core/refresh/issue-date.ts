/**
 * Corrects the date of a token pair that a member with a fast clock has received. Callers stop
 * getting such a token when its corrected lifetime ends, so refreshes and the status have to count
 * from the same date. See `member/time/future-dates.ts`.
 */

import type { ClockReadings, ClusterState, TokenPair } from "./types.ts"

/** How much later the pair is dated than this member first saw it, in ms. Usually 0. */
export function issueDateErrorMs({ issuedAtMs }: TokenPair, at: ClockReadings): number {
  const seen = at.futureDates?.find((one) => one.issuedAtMs === issuedAtMs)
  return seen === undefined ? 0 : Math.max(issuedAtMs - Math.round(seen.seenAtMs), 0)
}

/** The result is only for computing times. It must not be stored or sent. */
export function withCorrectedIssueDate(state: ClusterState, at: ClockReadings): ClusterState {
  const { pair } = state
  const errorMs = pair === null ? 0 : issueDateErrorMs(pair, at)
  if (pair === null || errorMs === 0) return state
  return { ...state, pair: { ...pair, issuedAtMs: pair.issuedAtMs - errorMs } }
}
