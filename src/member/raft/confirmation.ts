/**
 * Proof that a member has just tried to bring its state up to date. Every step that can't be undone
 * takes one: sending a refresh token, a revocation, `recover` and `leave`. The constructor is
 * private, so neither a known leader nor a remembered failure can take the place of the attempt.
 */

import { type Clocks, uptimeWithJumps } from "../../core/base/wall-jumps.ts"
import { CONFIRMATION_LIFE_MS } from "../../core/refresh/timings.ts"

export class Confirmation {
  /**
   * True if the applied state has everything that was committed before the attempt. False if no
   * quorum responded.
   */
  readonly hasQuorum: boolean
  readonly #ageMs: () => number

  private constructor(ageMs: () => number, hasQuorum: boolean) {
    this.hasQuorum = hasQuorum
    this.#ageMs = ageMs
  }

  /** For the owners of a log: `LogViews.confirm`, and a fleet's read of its record. */
  static async ask(clock: Clocks, reachQuorum: () => Promise<boolean>): Promise<Confirmation> {
    const ageMs = stopwatch(clock)
    return new Confirmation(ageMs, await reachQuorum())
  }

  /**
   * The commit of a refresh lock is a quorum's response too. Call this before the lock is proposed,
   * and its result with the lock that was applied.
   */
  static byCommit(clock: Clocks, proposal: string): CommitConfirmation {
    const confirmation = new Confirmation(stopwatch(clock), true)
    return (applied) => (applied.proposal === proposal ? confirmation : null)
  }

  /** Check this in the same tick as the step, and ask again if it is true. */
  get isExpired(): boolean {
    return this.#ageMs() > CONFIRMATION_LIFE_MS
  }
}

/** Counts sleep on every system, and the pause of a virtual machine. */
function stopwatch(clock: Clocks): () => number {
  const nowMs = uptimeWithJumps(clock)
  const startMs = nowMs()
  return () => nowMs() - startMs
}

export type CommitConfirmation = (applied: { readonly proposal: string }) => Confirmation | null
