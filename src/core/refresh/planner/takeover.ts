/**
 * Passes the user's consent to a takeover on to the one request that it covers. This member then
 * uses its own refresh lock again, replaces the lock of another member, or refreshes without the
 * log.
 */

import { isFullMember } from "../state/members.ts"
import type { ClockReadings, LockNumber, RefreshLock, Report, TokenPair } from "../types.ts"
import type { LocalFallbackOutcome } from "./types.ts"
import type { PlannerParts } from "./parts.ts"
import type { PlannerView } from "./step-output.ts"

export class Takeover {
  readonly #parts: PlannerParts
  /** Set while the consent waits for the refresh lock. It covers only the lock that it names. */
  #waiting: { readonly replaces: LockNumber | null } | null = null
  /** What became of the previous refresh token, since the current pair was committed. */
  #previous: "untried" | "sent" | "rejected" = "untried"

  constructor(parts: PlannerParts) {
    this.#parts = parts
  }

  /** True if this member may replace another member's refresh lock, once. */
  get isWaitingForLock(): boolean {
    return this.#waiting !== null
  }

  get wasPreviousRejected(): boolean {
    return this.#previous === "rejected"
  }

  allow({ at, leader, state }: PlannerView, previous: TokenPair | null): void {
    const { consent, needs, offline, options, output, own, pairInUse } = this.#parts
    const pair = pairInUse.pair ?? state.pair
    if (pair === null) return
    // The server has rejected this refresh token permanently, and the user wants it sent once more.
    // The log grants no refresh lock for such a token, so it is sent without one. If the server
    // responds with a new pair, the log accepts it like any other, and the verdict is cleared on
    // every device.
    if (state.dead !== null) {
      if (!isFullMember(state, options.self)) return
      // A pair that follows the rejected one is better than the previous one.
      const tried = pairInUse.pair === null ? previous : null
      if (tried !== null) this.#previous = "sent"
      return output.add({ type: "spend-offline", pair: tried ?? pair, consent: true })
    }
    needs.want({ ...pair, force: true })
    consent.given(at)
    if (own.allow()) return
    if (leader === null) offline.allow()
    else this.#waiting = { replaces: state.lock?.number ?? null }
  }

  /**
   * If this member holds the refresh lock now, the lock takes the consent over. If another member
   * has taken it since the consent, the consent ends.
   */
  lockChanged(lock: RefreshLock | null): void {
    const { consent, own } = this.#parts
    if (this.#waiting === null) return
    if (!own.allow()) {
      if (lock === null || lock.number === this.#waiting.replaces) return
      consent.withdraw()
    }
    this.#waiting = null
  }

  currentPairChanged(): void {
    this.#previous = "untried"
    this.#waiting = null
    this.#parts.consent.withdraw()
  }

  /** @param end null if the attempt brought a pair. */
  attemptEnded(
    end: LocalFallbackOutcome | Report | null,
    retryAfterMs: number | null,
    at: ClockReadings,
  ): void {
    if (end?.type === "rejected" && this.#previous === "sent") this.#previous = "rejected"
    const delayMs = end?.type === "retry-later" ? end.delayMs : retryAfterMs
    const isUnused = delayMs !== null || end?.type === "unsent" || end?.type === "unspent"
    if (isUnused) this.#parts.consent.notProcessed(delayMs, at)
    else this.#parts.consent.processed()
  }

  /**
   * Repeats a takeover that has not used the token. It never replaces another member's refresh
   * lock.
   */
  planRetry({ at, leader, state: { lock } }: PlannerView): void {
    const { consent, offline, options, output, own } = this.#parts
    const ownLock = lock?.holder === options.self ? lock.number : null
    const retryAtMs = consent.retryAtMs(ownLock, at)
    if (retryAtMs === null) return
    if (retryAtMs > at.now) output.wakeAt(retryAtMs)
    else if (!own.allow() && consent.wasLocal && leader === null) offline.allow()
  }
}
