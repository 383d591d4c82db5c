/**
 * One call of `getToken` that the cached token doesn't satisfy. It takes one new token after
 * another, until one satisfies the caller or the refresh rate limit allows no better one.
 */

import { remainingLifetimeMs } from "../../../core/base/expiry.ts"
import { findUnmetOptionAfterWait } from "../../../core/refresh/token-request.ts"
import {
  type ClusterStatus,
  type CurrentToken,
  lacksAccessToken,
} from "../../../core/ports/coordinator.ts"
import type { FeedParts, TokenCall, TokenFeed } from "./token-feed.ts"
import {
  toTokenCandidate,
  refreshHoldRemainingMs,
  isSameToken,
  mayHaveStaleToken,
  wasIssuedBefore,
} from "../../contracts/token-match.ts"
import { UnusableTokens } from "./token-unusable.ts"

export interface Renewed {
  readonly token: CurrentToken
  /** True if the rate limit left the caller with the token that it wanted replaced. */
  readonly isUnchanged: boolean
}

export class TokenRenewal {
  readonly #feed: TokenFeed
  readonly #parts: FeedParts
  readonly #call: TokenCall
  readonly #force: boolean
  readonly #startedAtUptimeMs: number
  readonly #deadlineMs: number
  /** The newest token that didn't satisfy the caller. */
  #replaced: CurrentToken | null = null
  /** True while new tokens may be ones that other members had before the call. */
  #isCatchingUp: boolean
  /**
   * True until the first new token, if the member may lag without knowing it. An idle member hears
   * nothing, for example of a refresh through the storage witness.
   */
  #mayLagUnnoticed: boolean
  /** True if the newest token isn't the result of a refresh for this call. */
  #predatesCall = false

  constructor(feed: TokenFeed, parts: FeedParts, call: TokenCall, status: ClusterStatus) {
    this.#feed = feed
    this.#parts = parts
    this.#call = call
    this.#force = call.mode === "force"
    this.#startedAtUptimeMs = parts.clock.uptimeMs()
    this.#deadlineMs = parts.clock.nowMs() + call.timeoutMs
    this.#isCatchingUp = mayHaveStaleToken(status) && status.holder === null
    const { holder, members } = status
    const seesRefresh = members.some(
      ({ connected, id, self }) => id === holder && (connected || self),
    )
    this.#mayLagUnnoticed = members.length > 1 && !seesRefresh
  }

  async run(): Promise<Renewed> {
    const { clock, coordinator } = this.#parts
    const { rejected, target } = this.#call
    let token: CurrentToken | null = null
    if (coordinator.token() === null) token = await this.#firstToken()
    else this.#replaced = this.#feed.current(target)
    for (;;) {
      // More tokens may be on their way, and the rejected one may be among them.
      if (token?.refreshedHere === false && this.#feed.mayRejectNewer(rejected)) {
        await this.#feed.catchUp(this.#inTime())
        token = this.#feed.current(target)
      }
      if (token !== null && this.#endsWith(token)) break
      const seen = this.#replaced
      const force =
        this.#force && (seen === null || refreshHoldRemainingMs(seen, "force", clock) === 0)
      const unusable = new UnusableTokens(seen, clock)
      if (!force) unusable.throwIfRetryIsTooEarly(coordinator)
      token = await this.#feed.next(seen, this.#inTime(), { force })
      while (unusable.includes(token)) token = await this.#feed.next(token, this.#inTime())
      if (isSameToken(token, seen)) break
      this.#noteOrigin(token)
    }
    return { token, isUnchanged: isSameToken(token, this.#replaced) }
  }

  /** Nothing can be demanded without a version, so a new process first learns the current token. */
  async #firstToken(): Promise<CurrentToken | null> {
    await this.#feed.next(null, { ...this.#call, target: null })
    this.#feed.checkTarget(this.#call.target)
    this.#predatesCall = true
    return this.#feed.current(this.#call.target)
  }

  /** True if the token satisfies the caller, or if no refresh may be made for what it lacks. */
  #endsWith(token: CurrentToken): boolean {
    const { clock } = this.#parts
    const leftMs = lacksAccessToken(token) ? 0 : remainingLifetimeMs(token, clock)
    const arrival = {
      ...toTokenCandidate(token.accessToken, leftMs, this.#call),
      isReissued: token.accessToken === this.#replaced?.accessToken,
      predatesCall: this.#predatesCall,
    }
    const unmet = findUnmetOptionAfterWait(arrival, { ...this.#call, force: this.#force })
    if (leftMs > 0 && unmet === null) return true
    this.#replaced = token
    return leftMs > 0 && unmet !== null && refreshHoldRemainingMs(token, unmet, clock) > 0
  }

  #noteOrigin(token: CurrentToken): void {
    // After a removal, this member may only have encrypted the same tokens with the new keys.
    const isSame = token.accessToken === this.#replaced?.accessToken
    const dated = isSame ? { ...token, refreshedHere: false } : token
    const isOlderThanCall = wasIssuedBefore(dated, this.#startedAtUptimeMs)
    const isOtherLogin = this.#replaced !== null && token.epoch !== this.#replaced.epoch
    // A process that was up to date may share a refresh that was already in progress.
    this.#predatesCall = this.#force
      ? (this.#isCatchingUp || this.#mayLagUnnoticed || isOtherLogin) && isOlderThanCall === true
      : (isOlderThanCall ?? this.#isCatchingUp)
    this.#isCatchingUp &&= isOlderThanCall === true
    this.#mayLagUnnoticed = false
  }

  #inTime(): TokenCall {
    return { ...this.#call, timeoutMs: Math.max(this.#deadlineMs - this.#parts.clock.nowMs(), 0) }
  }
}
