/**
 * Tells whether the applied state is only a step on the way to a newer one. A member that catches
 * up gets a snapshot and entries one after another, and the tokens in between may have been
 * replaced long ago.
 */

import type { Clock } from "../../core/ports/clock.ts"
import type { Index } from "../../core/raft/types.ts"

/** If the expected entries take longer than this, the leader may be gone, in ms. */
const PATIENCE_MS = 3_000

export class Backlog {
  readonly #clock: Clock
  readonly #gaveUp: () => void
  #applied: Index
  #expected: Index = 0
  /** The index of a snapshot, until the leader has said whether entries follow it. */
  #openSnapshot: Index | null = null
  #cancel: (() => void) | null = null

  /** @param gaveUp called when the expected entries haven't come in time. */
  constructor(clock: Clock, applied: Index, gaveUp: () => void) {
    this.#clock = clock
    this.#applied = applied
    this.#gaveUp = gaveUp
  }

  get isEmpty(): boolean {
    return this.#applied >= this.#expected && this.#openSnapshot === null
  }

  /** The entries up to this index are about to be applied. */
  expect(index: Index): void {
    this.#expected = Math.max(this.#expected, index)
  }

  /** The leader has committed at least this far. */
  leaderCommitted(index: Index): void {
    this.expect(index)
    if (index >= (this.#openSnapshot ?? Infinity)) this.#openSnapshot = null
  }

  /** @returns true if the leader has to be asked whether it has more than this snapshot. */
  snapshotArrived(index: Index): boolean {
    if (index <= this.#expected) return false
    this.#openSnapshot = index
    return true
  }

  /** The state has this index now. */
  reached(index: Index): void {
    this.#applied = index
  }

  /** Called after each batch of inputs. */
  batchDone(): void {
    if (this.isEmpty) return this.stop()
    this.#cancel ??= this.#clock.timer(this.#clock.nowMs() + PATIENCE_MS, () => {
      this.#cancel = null
      this.#expected = 0
      this.#openSnapshot = null
      this.#gaveUp()
    })
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = null
  }
}
