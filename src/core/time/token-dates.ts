/** Decides from when the life of a token counts. */

import { CLOCK_UNCERTAINTY_MS } from "../refresh/timings.ts"
import { isSettledBy, type SeenPair } from "./disagreement.ts"
import { withDate } from "./future-dates.ts"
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
  const known = before.futureDates.find((one) => one.issuedAtMs === issuedAtMs)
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
