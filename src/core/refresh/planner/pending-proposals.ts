/**
 * Remembers which of the planner's proposals are in progress, and when a failed one may be
 * repeated.
 */

import { randomIntBelow, type Random } from "../../base/random.ts"
import type { ProposalEnd } from "../../raft/types.ts"

interface ProposalState {
  readonly inFlight: boolean
  readonly retryAtMs: number
}

/** If an entry was committed but had no effect, propose it again after this time (ms). */
const NOOP_MS = 1_000

export class PendingProposals {
  readonly #random: Random
  readonly #proposals = new Map<string, ProposalState>()

  constructor(random: Random) {
    this.#random = random
  }

  /**
   * Asks whether a proposal may be made now.
   *
   * @returns 0 if it may. It then counts as being in progress. Infinity if it is already in
   *   progress. Otherwise the time to ask again, on the monotonic clock.
   */
  begin(key: string, now: number): number {
    const known = this.#proposals.get(key)
    if (known?.inFlight === true) return Infinity
    if (known !== undefined && known.retryAtMs > now) return known.retryAtMs
    this.#proposals.set(key, { inFlight: true, retryAtMs: 0 })
    return 0
  }

  ended(key: string, result: ProposalEnd, now: number): void {
    // The state shows whether a committed entry had an effect. If it didn't and is still needed, it
    // is proposed again, but not at once. Otherwise two rules that contradict each other could fill
    // the log.
    const pauseMs = result === "committed" ? NOOP_MS : 50 + randomIntBelow(this.#random, 250)
    this.#proposals.set(key, { inFlight: false, retryAtMs: now + pauseMs })
  }

  /**
   * Called when the current pair changes. Resets the backoff of proposals about the old one.
   */
  clear(): void {
    for (const [key, { inFlight }] of this.#proposals) if (!inFlight) this.#proposals.delete(key)
  }
}
