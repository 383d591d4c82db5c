/**
 * The start of a member's network, during which the member may already serve its stored token.
 *
 * A wait for peers that began while the network loads could end before any peer had a chance to
 * connect. A sole voter would then send a refresh token that its peer has already replaced. So
 * whatever may wait for a peer goes through {@link NetworkStart.after}.
 */

import type { Clock } from "../core/ports/clock.ts"

export class NetworkStart {
  readonly #clock: Clock
  #pending: Promise<void> | null = null
  #endedAtMs = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** True while the member runs without its network. */
  get isPending(): boolean {
    return this.#pending !== null
  }

  /** For how long peers have had the chance to connect, in ms. */
  get ageMs(): number {
    return this.#clock.nowMs() - this.#endedAtMs
  }

  /** @param started must not reject. */
  runsInBackground(started: Promise<void>): void {
    this.#pending = started.then(() => this.ended())
  }

  ended(): void {
    this.#pending = null
    this.#endedAtMs = this.#clock.nowMs()
  }

  /**
   * Runs `work` when the start has ended, in the order of the calls. At once if none is pending.
   */
  after<T>(work: () => Promise<T>): Promise<T> {
    return this.#pending === null ? work() : this.#pending.then(work)
  }
}
