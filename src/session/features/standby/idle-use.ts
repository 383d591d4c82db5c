/**
 * Use of the shared login counts as use of the idle standby login, which would otherwise expire
 * after `idleLimitMs`. A login in use is refreshed with every access token, and each refresh may
 * lose its response. So the standby login is told only often enough to stay alive.
 */

import type { Clock } from "../../../core/ports/clock.ts"

const DAY_MS = 86_400_000

export class StandbyKeepAlive {
  readonly #clock: Clock
  readonly #everyMs: number
  /** On the uptime clock. A login that has just been opened counts as used. */
  #reportedAtMs: number

  constructor(clock: Clock, idleLimitMs: number = Infinity) {
    this.#clock = clock
    this.#everyMs = Math.min(DAY_MS, idleLimitMs / 2)
    this.#reportedAtMs = clock.uptimeMs()
  }

  /** Call this at each use of the shared login. @returns true if it should be passed on. */
  isDue(): boolean {
    const nowMs = this.#clock.uptimeMs()
    if (nowMs - this.#reportedAtMs < this.#everyMs) return false
    this.#reportedAtMs = nowMs
    return true
  }
}
