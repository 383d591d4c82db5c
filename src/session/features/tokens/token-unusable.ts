/**
 * Limits the refreshes that one caller causes when new tokens can't be used. A token is unusable if
 * the response was truncated after its refresh token, or if it has already expired. One more
 * refresh is made in each case, and then the call fails.
 */

import { remainingLifetimeMs } from "../../../core/base/expiry.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import {
  type Coordinator,
  type CurrentToken,
  lacksAccessToken,
} from "../../../core/ports/coordinator.ts"
import { noAccessToken, tokensAlreadyExpired } from "./token-errors.ts"

/** After a response without an access token, wait this long before asking again, in ms. */
const WITHOUT_ACCESS_TOKEN_MS = 60_000

export class UnusableTokens {
  readonly #clock: Clock
  readonly #seen: CurrentToken | null
  readonly #startedAtUptimeMs: number
  #hadNoAccessToken: boolean
  #hadExpiredToken = false

  /** @param seen the token that the caller wants replaced. */
  constructor(seen: CurrentToken | null, clock: Clock) {
    this.#clock = clock
    this.#seen = seen
    this.#startedAtUptimeMs = clock.uptimeMs()
    this.#hadNoAccessToken = lacksAccessToken(seen)
  }

  /** Without this check, each call would cost a refresh while the server sends no access token. */
  throwIfRetryIsTooEarly(coordinator: Pick<Coordinator, "status">): void {
    if (this.#seen === null || !lacksAccessToken(this.#seen)) return
    const isRecent = this.#startedAtUptimeMs - this.#seen.endsAtUptimeMs < WITHOUT_ACCESS_TOKEN_MS
    if (isRecent && coordinator.status().holder === null) throw noAccessToken()
  }

  /**
   * True if the caller needs the token after this one.
   *
   * @throws QuorateError `NO_VALID_TOKEN` for the second token with the same fault.
   */
  includes(token: CurrentToken): boolean {
    if (lacksAccessToken(token)) {
      if (this.#hadNoAccessToken) throw noAccessToken()
      this.#hadNoAccessToken = true
      return true
    }
    const leftMs = remainingLifetimeMs(token, this.#clock)
    if (leftMs > 0) return false
    // A token that expired before the wait began doesn't count. It comes, for example, from a store
    // that has just become reachable.
    if (this.#clock.uptimeMs() + leftMs <= this.#startedAtUptimeMs) return true
    if (this.#hadExpiredToken) throw tokensAlreadyExpired()
    this.#hadExpiredToken = true
    return true
  }
}
