/**
 * Corrects the date of a token pair that a member with a fast clock has received. Callers stop
 * getting such a token when its corrected lifetime ends, so refreshes and the status have to count
 * from the same date. See `core/time/future-dates.ts`. The same holds while clocks disagree
 * (`core/time/disagreement.ts`).
 */

import type { ClockReadings, ClusterState, TokenPair } from "./types.ts"

type Evidence = Pick<ClockReadings, "disputedMs" | "futureDates">

/**
 * How much older the pair may be than its date says, in ms: it is dated later than this member
 * first saw it, or another clock is ahead. Usually 0.
 */
export function issueDateErrorMs(
  { issuedAtMs }: Pick<TokenPair, "issuedAtMs">,
  at: Evidence,
): number {
  const seen = at.futureDates?.find((one) => one.issuedAtMs === issuedAtMs)
  return Math.max(issuedAtMs - Math.round(seen?.seenAtMs ?? issuedAtMs), at.disputedMs ?? 0)
}

/**
 * The state for the times of further attempts, some of which wait for the expiry. A disputed time
 * doesn't bring them forward, because a wrong clock must not put the other devices' tokens at risk.
 */
export function withCorrectedIssueDate(state: ClusterState, at: ClockReadings): ClusterState {
  return withShortestLife(state, { ...at, disputedMs: 0 })
}

/** The result is only for computing times. It must not be stored or sent. */
export function withShortestLife(state: ClusterState, at: Evidence): ClusterState {
  const { pair } = state
  const errorMs = pair === null ? 0 : issueDateErrorMs(pair, at)
  if (pair === null || errorMs === 0) return state
  return { ...state, pair: { ...pair, issuedAtMs: pair.issuedAtMs - errorMs } }
}
