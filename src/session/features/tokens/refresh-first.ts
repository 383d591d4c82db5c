/**
 * A session that opens with the stored token may end before any early refresh could begin. So its
 * first callers wait briefly for a refresh if the token could expire before their request arrives.
 */

import { withTimeoutOrNull } from "../../../core/base/wait.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { CurrentToken } from "../../../core/ports/coordinator.ts"
import { lastMomentsMs } from "../../contracts/token-match.ts"
import type { GetTokenOptions } from "../../contracts/types.ts"

/** After this time the callers get the stored token, in ms. */
const WAIT_MS = 5_000

export interface RefreshFirstParts {
  readonly clock: Clock
  /** See `LateStart`. */
  readonly start: { attempt(): Promise<boolean> }
  readonly getToken: (options: GetTokenOptions) => Promise<unknown>
}

export class RefreshFirst {
  readonly #parts: RefreshFirstParts
  #isDecided = false
  #refreshing: Promise<void> | null = null

  constructor(parts: RefreshFirstParts) {
    this.#parts = parts
  }

  /** Returns what a caller has to wait for before it gets this token, if anything. Never rejects. */
  pending(token: CurrentToken, leftMs: number, target: GetTokenOptions): Promise<void> | null {
    if (this.#isDecided) return this.#refreshing
    this.#isDecided = true
    const minTtlMs = lastMomentsMs(token)
    if (leftMs >= minTtlMs) return null
    const attempt = this.#attempt({ ...target, minTtlMs }).catch(() => {})
    this.#refreshing = withTimeoutOrNull(this.#parts.clock, WAIT_MS, attempt).then(() => {
      this.#refreshing = null
    })
    return this.#refreshing
  }

  async #attempt(options: GetTokenOptions): Promise<void> {
    const { getToken, start } = this.#parts
    if (await start.attempt()) await getToken({ ...options, failFast: true, timeoutMs: WAIT_MS })
  }
}
