/**
 * Another clock says that it is later than this member thinks. That clock is the wall clock after a
 * forward jump, a peer's, or this member's own before it accepted a peer's earlier time. One of the
 * two may have stood still, as that of a paused virtual machine does.
 *
 * Tokens then get the shorter life, until the server's `Date` or a refresh settles it. The member's
 * time stays as it is, so no wait ends early.
 */

import {
  CLOCK_UNCERTAINTY_MS,
  PEER_CLOCK_ERROR_MS,
  RESPONSE_TIMEOUT_MS,
} from "../refresh/timings.ts"

export interface Disagreement {
  /** How far the other clock is ahead, in ms. */
  readonly aheadMs: number
  /** The part of that which comes from jumps of the wall clock. A backward jump takes it back. */
  readonly jumpedMs: number
  /** When it was noticed, by this member's time. */
  readonly sinceMs: number
  /** The date of the pair that the member had then. 0 if none. Absent if it wasn't opened yet. */
  readonly pairMs?: number | undefined
}

/** The dates are by this member's time. */
export interface SeenPair {
  readonly issuedAtMs: number
  readonly seenAtMs: number
  /** True if this member requested the pair, and dated it. */
  readonly isOwn: boolean
}

/**
 * True if the pair was issued since the disagreement began. Its life is then the same by both
 * clocks. A pair that arrives late or before its date may have been issued during a pause.
 *
 * So may a peer's pair that passes, if it is dated within seconds of the pause's start. Refusing it
 * would cause a series of refreshes, so the server is still asked (`unconfirmedMs`).
 */
export function isSettledBy({ pairMs, sinceMs }: Disagreement, pair: SeenPair): boolean {
  const { isOwn, issuedAtMs, seenAtMs } = pair
  const ageMs = seenAtMs - issuedAtMs
  if (issuedAtMs === pairMs || ageMs < -CLOCK_UNCERTAINTY_MS || ageMs > RESPONSE_TIMEOUT_MS)
    return false
  // A peer may date a new pair a little early. Each refresh would then be followed by the next.
  return issuedAtMs >= sinceMs - (isOwn || pairMs === undefined ? 0 : PEER_CLOCK_ERROR_MS)
}

/** Returns undefined if there is none, or it can't be read. */
export function readDisagreement(stored: unknown): Disagreement | undefined {
  const { aheadMs, jumpedMs, pairMs, sinceMs } = (stored ?? {}) as Record<string, unknown>
  if (typeof aheadMs !== "number" || typeof sinceMs !== "number") return undefined
  return {
    aheadMs,
    jumpedMs: typeof jumpedMs === "number" ? jumpedMs : 0,
    sinceMs,
    pairMs: typeof pairMs === "number" ? pairMs : undefined,
  }
}
