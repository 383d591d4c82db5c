/**
 * Handles a 401 from an API, for everything that sends requests with the session's token. The
 * request is tried once more with the next token. A refresh is made only if there is no newer token
 * yet.
 *
 * An API may reject every token, because it has a fault or the account has no rights there. That
 * must not cause a refresh for each request, so there are at most five refreshes a minute. A
 * client that names the endpoint and reports its responses also gets that endpoint's backoff.
 */

import { type AccessToken, type Endpoint, EndpointPauses } from "./endpoint-pauses.ts"

const REFRESHES_MAX = 5
const WITHIN_MS = 60_000

export interface TokenOptions {
  /** Ends only the caller's wait. */
  readonly signal?: AbortSignal
  readonly rejected?: string
}

/** A session, or an object that gives tokens like one. */
export interface AccessTokenSource<T> {
  getToken(options: TokenOptions): Promise<T>
}

/**
 * True if a request that was rejected with this replacement too gets a last attempt. The token came
 * from another member, and may be as old as the one that it has replaced.
 */
export function deservesLastAttempt(replacement: object): boolean {
  return "source" in replacement && replacement.source === "adopted"
}

/** Each client of a session has its own instance. */
export class RejectedTokens<T extends AccessToken> {
  readonly #pauses: EndpointPauses
  readonly #session: AccessTokenSource<T>
  #refreshedAtMs: readonly number[] = []
  #lastRejected: string | null = null

  constructor(session: AccessTokenSource<T>, pauses: EndpointPauses = new EndpointPauses()) {
    this.#session = session
    this.#pauses = pauses
  }

  /** See `EndpointPauses.responded`. */
  responded(endpoint: Endpoint, accessToken: string, status: number): void {
    this.#pauses.responded(endpoint, accessToken, status)
  }

  /**
   * Returns the token for the second attempt, and refreshes it first if there is no newer one yet.
   * If no further refresh is allowed now, returns the rejected token, and the 401 stands.
   *
   * @param endpoint where the token was rejected, if the client can see that.
   */
  async replace(
    rejected: string,
    wait: Pick<TokenOptions, "signal"> = {},
    endpoint?: Endpoint,
  ): Promise<T> {
    const current = await this.#session.getToken(wait)
    const isPaused = endpoint !== undefined && this.#pauses.isPaused(endpoint)
    if (current.accessToken !== rejected || isPaused || !this.#mayRefresh(rejected)) return current
    const next = await this.#session.getToken({ ...wait, rejected })
    if (endpoint !== undefined) this.#pauses.refreshed(endpoint, rejected, next)
    return next
  }

  /**
   * Many requests may have been rejected with the same token. Together they count as one refresh.
   */
  #mayRefresh(rejected: string): boolean {
    if (rejected === this.#lastRejected) return true
    const now = performance.now()
    const lately = this.#refreshedAtMs.filter((at) => now - at < WITHIN_MS)
    if (lately.length >= REFRESHES_MAX) return false
    this.#refreshedAtMs = [...lately, now]
    this.#lastRejected = rejected
    return true
  }
}
