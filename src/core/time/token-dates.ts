/**
 * Dates every token by one rule: its life counts from the date of the pair that brought it, or from
 * earlier if there is evidence against that date.
 */

import { lifeOfJwt } from "../oauth/answers/lifetime.ts"
import { issueDateErrorMs } from "../refresh/issue-date.ts"
import { CLOCK_UNCERTAINTY_MS } from "../refresh/timings.ts"
import { isSettledBy, type SeenPair } from "./disagreement.ts"
import { type FutureDate, withDate } from "./future-dates.ts"
import {
  disagree,
  disputedMs,
  notBefore,
  nowMs,
  type Reading,
  type ServerTime,
} from "./server-time.ts"

export interface DatedPair {
  readonly time: ServerTime
  /**
   * When the pair was issued at the latest, by the member's time. That is earlier than its date if
   * the member that dated it had a clock that was ahead, or while clocks disagree.
   */
  readonly issuedByMs: number
  /** True if the next process needs what the pair has shown. */
  readonly mustSave: boolean
}

/** The member opens a pair. Its date may correct a guess, or settle a disagreement. */
export function datePair(
  before: ServerTime,
  at: Reading,
  { isOwn, issuedAtMs }: Omit<SeenPair, "seenAtMs">,
): DatedPair {
  const { time: seen, issuedByMs: latestMs, mustSave } = firstSeen(before, at, issuedAtMs)
  const seenAtMs = latestMs < issuedAtMs ? latestMs : nowMs(seen, at)
  const time = settle(seen, at, { issuedAtMs, seenAtMs, isOwn })
  return {
    time: { ...time, pairMs: issuedAtMs },
    issuedByMs: Math.min(latestMs, issuedAtMs - disputedMs(time)),
    mustSave: mustSave || time !== seen,
  }
}

/** Dates a pair no later than it was first seen. See `future-dates.ts`. */
function firstSeen(before: ServerTime, at: Reading, issuedAtMs: number): DatedPair {
  const seenAtMs = nowMs(before, at)
  // Before a restart of the machine, the pair may have been seen at a guessed time that was ahead.
  const isPossible = (one: FutureDate): boolean =>
    !before.sure || one.seenAtMs - seenAtMs <= CLOCK_UNCERTAINTY_MS
  const known = before.futureDates.find((one) => one.issuedAtMs === issuedAtMs && isPossible(one))
  // If no member or server has told the time, a restart of the machine goes back to the wall clock.
  const keptMs = before.source === "wall" ? Math.min(seenAtMs, at.wallMs) : seenAtMs
  if (known === undefined && issuedAtMs - keptMs > CLOCK_UNCERTAINTY_MS) {
    const futureDates = withDate(before.futureDates, { issuedAtMs, seenAtMs, isOfThisBoot: true })
    const time = notBefore({ ...before, futureDates }, at, issuedAtMs)
    return { time, issuedByMs: Math.min(issuedAtMs, nowMs(time, at)), mustSave: true }
  }
  const issuedByMs = Math.min(issuedAtMs, Math.round(known?.seenAtMs ?? Infinity))
  return { time: notBefore(before, at, issuedByMs), issuedByMs, mustSave: false }
}

/** Returns the same value unless the pair settles a disagreement. */
function settle(time: ServerTime, at: Reading, pair: SeenPair): ServerTime {
  const { disagreement, settledByPeersMs, source } = time
  if (disagreement === undefined || !isSettledBy(disagreement, pair)) return time
  // A member that has only accepted a peer's time agrees with the clock that dated the pair.
  const mayHaveStoodStill = source === "server" || disagreement.jumpedMs > 0
  const openMs = !pair.isOwn && mayHaveStoodStill ? disputedMs(time) : 0
  return disagree({ ...time, settledByPeersMs: settledByPeersMs + openMs }, at, 0)
}

/** How much older a pair's tokens may be than their dates say, in ms. Usually both are 0. */
export interface DateErrors {
  /** For what was dated by a member: the pair, and everything that counts from its date. */
  readonly pairErrorMs: number
  /** For a date of the server itself, such as an ID token's `exp`. */
  readonly disputedMs: number
}

/**
 * Returns how much older the tokens of a pair become when the next pair carries them over. The next
 * pair has a date by the member's time, and settles a disagreement. So what is known against the
 * old dates has to go into the tokens' own.
 *
 * @param before the time before it learnt from the response that brings the next pair.
 */
export function carriedErrors(
  before: ServerTime,
  after: ServerTime,
  pair: { readonly issuedAtMs: number },
): DateErrors {
  const errorBy = (time: ServerTime): number =>
    issueDateErrorMs(pair, { futureDates: time.futureDates, disputedMs: disputedMs(time) })
  // A `Date` that sets the time back refutes no pause, and the tokens keep the age that they had.
  const setBackMs = Math.round(before.baseMs - after.baseMs)
  const pairErrorMs =
    setBackMs > CLOCK_UNCERTAINTY_MS ? errorBy(before) + setBackMs : errorBy(after)
  return { pairErrorMs, disputedMs: disputedMs(after) }
}

export interface DatedIdToken {
  readonly idToken: string
  /** See `TokenExtras.idTokenEndsAtMs`. */
  readonly idTokenEndsAtMs?: number | undefined
}

/**
 * Returns when an ID token expires, by the member's time. Its `exp` alone isn't enough, because
 * that time stays behind the server's if no `Date` corrects it after a pause. So its life also
 * counts from its pair's date, like that of an access token.
 */
export function idTokenEndMs(
  { idToken, idTokenEndsAtMs }: DatedIdToken,
  issuedAtMs: number,
  errors: DateErrors,
): number {
  const { endsAtMs = 0, seconds = null } = lifeOfJwt(idToken) ?? {}
  const byPairMs = idTokenEndsAtMs ?? issuedAtMs + (seconds ?? Infinity) * 1_000
  return Math.min(endsAtMs - errors.disputedMs, byPairMs - errors.pairErrorMs)
}
