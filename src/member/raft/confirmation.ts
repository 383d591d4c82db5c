/**
 * Proof that a member has just tried to bring its state up to date. Every step that can't be undone
 * takes one: sending a refresh token, a revocation, `recover` and `leave`. The constructor is
 * private, so neither a known leader nor a remembered failure can take the place of the attempt.
 */

import type { Clock } from "../../core/ports/clock.ts"
import { CONFIRMATION_LIFE_MS } from "../../core/refresh/timings.ts"

/** The uptime includes sleep on every system. */
type Uptime = Pick<Clock, "uptimeMs">

export class Confirmation {
  /**
   * True if the applied state has everything that was committed before the attempt. False if no
   * quorum responded.
   */
  readonly hasQuorum: boolean
  readonly #clock: Uptime
  readonly #askedAtMs: number

  private constructor(clock: Uptime, askedAtMs: number, hasQuorum: boolean) {
    this.hasQuorum = hasQuorum
    this.#clock = clock
    this.#askedAtMs = askedAtMs
  }

  /** For the owners of a log: `LogViews.confirm`, and a fleet's read of its record. */
  static async ask(clock: Uptime, reachQuorum: () => Promise<boolean>): Promise<Confirmation> {
    const askedAtMs = clock.uptimeMs()
    return new Confirmation(clock, askedAtMs, await reachQuorum())
  }

  /**
   * The commit of a refresh lock is a quorum's response too. Call this before the lock is proposed,
   * and its result with the lock that was applied.
   */
  static byCommit(clock: Uptime, proposal: string): CommitConfirmation {
    const confirmation = new Confirmation(clock, clock.uptimeMs(), true)
    return (applied) => (applied.proposal === proposal ? confirmation : null)
  }

  /** Check this in the same tick as the step, and ask again if it is true. */
  get isExpired(): boolean {
    return this.#clock.uptimeMs() - this.#askedAtMs > CONFIRMATION_LIFE_MS
  }
}

export type CommitConfirmation = (applied: { readonly proposal: string }) => Confirmation | null
