/**
 * Decides when a login writes again after a write has failed, and for how long the status reports
 * that failure. Reads can't end it, because a store that is full or read-only still answers them.
 */

import { retryPauseMs } from "#base/random"
import type { FleetParts } from "./types.ts"

/**
 * The pauses between two writes, in ms. The first outlasts the planner's own pause. The longest
 * leaves time to put a record back before others refresh (`store-run.ts`).
 */
const PAUSE_MS = { first: 600, max: 8_000 } as const
/** If nothing is being written this long after a pause, in ms, no write is needed any more. */
const FORGET_MS = 1_000

interface WriteBackoffOptions extends Pick<FleetParts, "clock" | "random"> {
  /** Reads the record, which puts back what the store has lost. Never rejects. */
  readonly read: () => Promise<void>
  readonly isWriting: () => boolean
  /** A pause is over, or the failure is forgotten. */
  readonly changed: () => void
}

export class WriteBackoff {
  /** Why the last write failed. Null if it succeeded, or is no longer needed. */
  error: unknown = null
  isPausing = false
  readonly #options: WriteBackoffOptions
  #failures = 0
  #isStopped = false
  #cancel: () => void = () => {}

  constructor(options: WriteBackoffOptions) {
    this.#options = options
  }

  failed(error: unknown): void {
    this.error = error
    this.isPausing = true
    const { first, max } = PAUSE_MS
    const pauseMs = retryPauseMs(this.#options.random, this.#failures, first, max)
    this.#failures += 1
    this.#after(pauseMs, () => void this.#endPause())
  }

  skipPause(): void {
    if (this.isPausing) this.#after(0, () => void this.#endPause())
  }

  reset(): void {
    this.#cancel()
    this.error = null
    this.isPausing = false
    this.#failures = 0
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel()
  }

  async #endPause(): Promise<void> {
    const failures = this.#failures
    await this.#options.read()
    // Another write has ended meanwhile.
    if (failures !== this.#failures) return
    this.isPausing = false
    this.#forgetLater()
    this.#options.changed()
  }

  #forgetLater(): void {
    this.#after(FORGET_MS, () => {
      if (this.#options.isWriting()) return this.#forgetLater()
      this.reset()
      this.#options.changed()
    })
  }

  #after(ms: number, then: () => void): void {
    const { clock } = this.#options
    this.#cancel()
    if (!this.#isStopped) this.#cancel = clock.timer(clock.nowMs() + ms, then)
  }
}
