/** Chooses the moments at which this process asks for refresh locks. See `lock-order.ts`. */

import { randomBetween, type Random } from "#base/random"
import type { QueueRank } from "#internal/core/refresh/planner/types"

/** The moments are spread for up to this many processes. No process knows how many there are. */
const PROCESSES_MAX = 1_000
/**
 * The time in which a refresh is due has this many parts. The first part belongs to the process
 * that refreshed last.
 */
const PARTS = 5
/** How long a process holds back when a refresh is due immediately, in ms. */
const PAUSE_MS = { min: 200, max: 3_000 }

/** What one process knows about competition from other processes, for all its logins. */
export class LockContentionTracker {
  readonly #random: Random
  /** Grows while other processes are faster. A process that is alone never waits. */
  #pauseMs = 0
  #wasSubscribed = false
  /** Resolves when no login is waiting in line. */
  #line: Promise<unknown> = Promise.resolve()

  constructor(random: Random) {
    this.#random = random
  }

  /** @param wasLast this process refreshed last. */
  rank(wasLast: boolean): QueueRank {
    return { rank: wasLast ? 0 : 1 + (PARTS - 2) * this.#moment(), of: PARTS }
  }

  /** Returns how long a process that didn't refresh last holds back, in ms. */
  pauseMs(): number {
    return this.#pauseMs === 0 ? 0 : this.#pauseMs * this.#moment()
  }

  /**
   * True if other processes have recently been faster. Then they should hear at once when this
   * process takes a refresh lock, so that they don't ask for it too.
   */
  get isContested(): boolean {
    return this.#pauseMs > 0
  }

  /**
   * Starts the work when all earlier work is done. So this process asks the store about one login
   * at a time, if it only wants to know whether another process refreshes that login.
   *
   * An example of what would go wrong with all questions at once: 50 processes share 200 logins on
   * a busy machine, and the logins are due within seconds. Each process asks about each login. The
   * answers take so much time that no refresh is done before the next process asks about it too.
   */
  oneAfterTheOther<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#line.then(work)
    this.#line = done.catch(() => {})
    return done
  }

  /**
   * The subscription to the store has started. If it was interrupted before, many refreshes may be
   * due in every process.
   */
  subscribed(): void {
    if (this.#wasSubscribed) this.#pauseMs = PAUSE_MS.max
    this.#wasSubscribed = true
  }

  /** This process has asked for a refresh lock. `isTaken` means that another process was faster. */
  lockRequested(isTaken: boolean): void {
    const { max, min } = PAUSE_MS
    if (isTaken) this.#pauseMs = Math.min(Math.max(2 * this.#pauseMs, min), max)
    else this.#pauseMs = this.#pauseMs > min ? this.#pauseMs / 2 : 0
  }

  /**
   * Draws a moment from 0 to 1, usually a late one. However many processes draw, the earliest
   * moment is then well before the next ones. If the moments were spread evenly, those of 50
   * processes would be closer together than a refresh takes.
   */
  #moment(): number {
    const drawn = randomBetween(this.#random, 1 / PROCESSES_MAX, 1)
    return 1 + Math.log(drawn) / Math.log(PROCESSES_MAX)
  }
}
