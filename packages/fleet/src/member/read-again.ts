/**
 * Decides when to read a login's record again without a notice. That is necessary while a caller
 * waits for another process, whose notice may be lost, and while the store can't be reached. Each
 * pause is twice as long as the last one. Without a caller, nothing is read.
 */

import type { Clock } from "#internal/core/ports/clock"

/**
 * The pauses between two reads, in ms. They are short, because after a restore a process with newer
 * data must reach the store before others refresh (`store-run.ts`).
 */
const PAUSE_MS = { away: 100, waiting: 1_000, doubtful: 60_000, max: 3_000 }

/**
 * `away`: the store didn't answer. `waiting`: another process may have written. `doubtful`: the
 * same, but its response was lost, which may take hours.
 */
type ReadReason = "now" | "away" | "waiting" | "doubtful"

export class RecordRereadTimer {
  readonly #clock: Clock
  readonly #read: (why: ReadReason) => void
  #pauseMs = 0
  #atMs = Infinity
  #cancel: () => void = () => {}

  constructor(clock: Clock, read: (why: ReadReason) => void) {
    this.#clock = clock
    this.#read = read
  }

  now(): void {
    this.#readIn(0, "now")
  }

  later(why: Exclude<ReadReason, "now">): void {
    const pauseMs = Math.max(this.#pauseMs, PAUSE_MS[why])
    if (this.#readIn(pauseMs, why)) this.#pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)
  }

  /** Something has changed, so the next pause is short again. */
  somethingChanged(): void {
    this.#pauseMs = 0
  }

  stop(): void {
    this.#cancel()
    // Rejects every later read, because no read can be sooner.
    this.#atMs = -Infinity
  }

  /** Plans one read at a time. A sooner read replaces a later one. */
  #readIn(ms: number, why: ReadReason): boolean {
    const atMs = this.#clock.nowMs() + ms
    if (atMs >= this.#atMs) return false
    this.#cancel()
    this.#atMs = atMs
    this.#cancel = this.#clock.timer(atMs, () => {
      this.#atMs = Infinity
      this.#read(why)
    })
    return true
  }
}
