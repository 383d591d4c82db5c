/**
 * Gives callers of a session the current token, or lets them wait for a newer one. The coordinator
 * decides who refreshes and when.
 */

import { fetchWith } from "../io/http/fetch.ts"
import {
  PendingRefreshError,
  type QuorateError,
  refuseUnlessObject,
  sessionClosed,
} from "../core/base/errors.ts"
import type { TokenTarget } from "../core/oauth/targets.ts"
import { CATCH_UP_MS, stillUnmetBy } from "../core/refresh/token-request.ts"
import { isOlder, type TokenVersion } from "../core/refresh/types.ts"
import {
  type ClusterStatus,
  type CoordinatorEvent,
  type CurrentToken,
  lacksAccessToken,
  isTargetOfLogin,
  refusalOf,
  tokenFor,
} from "../core/ports/coordinator.ts"
import { callListener } from "./call-listener.ts"
import { checkGetTokenOptions, targetOf } from "./check-options.ts"
import { keepAliveDuring, orAborted } from "./keep-alive.ts"
import type { SessionDependencies } from "./session.ts"
import {
  tokensAlreadyExpired,
  witnessHasNoTokens,
  loginRequired,
  noAccessToken,
  noValidToken,
  targetRefused,
  targetUnknown,
} from "./token-errors.ts"
import {
  answerOf,
  bestToken,
  candidateOf,
  heldMs,
  isRejected,
  mayLag,
  tokenFits,
  wasIssuedBefore,
} from "./token-match.ts"
import { publicToken } from "./token-types.ts"
import { TokenWait } from "./token-wait.ts"
import type { GetTokenOptions, SessionEvent, TargetSession, Token } from "./types.ts"

const TIMEOUT_MS = 30_000
/**
 * If the server's response had no access token, wait this long before asking again, unless a caller
 * forces a refresh.
 */
const WITHOUT_ACCESS_TOKEN_MS = 60_000
/**
 * Tells the member at most this often that the same token is in use. The member only has to know
 * that the account is used.
 */
const USED_EVERY_MS = 5_000
/** How many access tokens a session remembers, to recognize an outdated one in `rejected`. */
const SEEN_TOKENS_MAX = 16
/** No event reports that a process has caught up, so a waiting call checks at this interval. */
const CATCH_UP_POLL_MS = 25

type Parts = Pick<SessionDependencies, "clock" | "coordinator" | "mayMend" | "via">

/** The part of a session that has `getToken` and the events. `session.ts` adds the commands. */
export class TokenSession {
  readonly #parts: Parts
  readonly #fetch = fetchWith(this)
  readonly #listeners = new Set<(event: SessionEvent) => void>()
  readonly #unsubscribe: () => void
  #isClosed = false
  readonly #waits = new Set<TokenWait>()
  /** The last token whose use the member was told about, and when that was, by the uptime clock. */
  #used: { readonly token: CurrentToken | null; readonly at: number } = { token: null, at: 0 }
  #lastAnnounced: CurrentToken | null = null
  readonly #seenTokens = new Set<string>()

  constructor(parts: Parts) {
    this.#parts = parts
    this.#unsubscribe = parts.coordinator.subscribe((event) => this.#happened(event))
  }

  /** @throws QuorateError `CLOSED`, or `INVALID_OPTIONS` if the options aren't an object. */
  protected alive(options: unknown = {}): void {
    if (this.#isClosed) throw sessionClosed()
    refuseUnlessObject(options)
  }

  /** Ends all waits with this error. Later calls fail. */
  protected end(closed: QuorateError): void {
    this.#isClosed = true
    this.#unsubscribe()
    for (const wait of this.#waits) wait.fail(closed)
  }

  getToken(options: GetTokenOptions = {}): Promise<Token> {
    return this.#get(options, false)
  }

  peekToken(): Token {
    return this.#peek(null)
  }

  fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
    return this.#fetch(input, init)
  }

  subscribe(listener: (event: SessionEvent) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** @param isConfirmed true if this call has already waited for the coordinator to catch up. */
  async #get(options: GetTokenOptions, isConfirmed: boolean): Promise<Token> {
    this.alive(options)
    options.signal?.throwIfAborted()
    const { clock, coordinator } = this.#parts
    const target = targetOf(options)
    const token = this.#token(target)
    const mode = options.mode ?? "refresh-if-needed"
    const at = clock.uptimeMs()
    const requirement = { ...options, force: mode === "force" }
    const leftMs = (token?.endsAtUptimeMs ?? 0) - at
    if (token !== null && tokenFits(token.accessToken, leftMs, requirement)) {
      if (!isConfirmed && mode !== "cached-only" && this.#mayRejectNewer(options.rejected))
        return this.#getAfterCatchUp(options)
      // A caller that only accepts a saved token is no reason to keep the login fresh.
      if (mode !== "cached-only") this.#use(token, target, at)
      return publicToken(token, "cache", clock)
    }
    checkGetTokenOptions(options)
    this.#refuseTarget(target)
    if (mode === "cached-only") throw noValidToken()
    if (!isConfirmed && coordinator.confirm !== undefined) {
      if (coordinator.status().stage === "relogin") {
        await keepAliveDuring(coordinator.confirm())
        return this.#get(options, true)
      }
    }
    this.#throwIfRefreshCannotHelp(requirement.force)
    const best = token && bestToken(token, leftMs, requirement, clock)
    if (best !== null) {
      coordinator.used(target ?? undefined)
      return best
    }
    const { next, replaced } = await keepAliveDuring(this.#satisfying({ ...options, target }))
    coordinator.used(target ?? undefined)
    const force = requirement.force && isSameVersion(replaced, next)
    const nextLeftMs = next.endsAtUptimeMs - clock.uptimeMs()
    return answerOf(next, this.#sourceOf(next), nextLeftMs, { ...requirement, force }, clock)
  }

  /** True if `rejected` may name a token that is newer than the cached one. */
  #mayRejectNewer(rejected: string | undefined): boolean {
    if (rejected === undefined) return false
    const { coordinator } = this.#parts
    if (coordinator.confirm === undefined && !mayLag(coordinator.status())) return false
    return ![...this.#seenTokens].some((seen) => isRejected(seen, rejected))
  }

  async #getAfterCatchUp(options: GetTokenOptions): Promise<Token> {
    checkGetTokenOptions(options)
    const { clock } = this.#parts
    const endsMs = clock.nowMs() + (options.timeoutMs ?? TIMEOUT_MS)
    await keepAliveDuring(this.#catchUp(options))
    return this.#get({ ...options, timeoutMs: Math.max(endsMs - clock.nowMs(), 1) }, true)
  }

  /** Gives a lagging process a moment to learn the login's current token. */
  async #catchUp({ signal, timeoutMs = TIMEOUT_MS }: GetTokenOptions): Promise<void> {
    const { clock, coordinator } = this.#parts
    const untilMs = clock.nowMs() + Math.min(CATCH_UP_MS, timeoutMs / 2)
    let isReading = coordinator.confirm !== undefined
    void coordinator.confirm?.().then(() => (isReading = false))
    const isPending = (): boolean => !this.#isClosed && (isReading || mayLag(coordinator.status()))
    while (clock.nowMs() < untilMs && isPending()) {
      const pause = new Promise<void>((wake) => clock.timer(clock.nowMs() + CATCH_UP_POLL_MS, wake))
      await (signal === undefined ? pause : orAborted(pause, signal))
    }
    this.alive()
  }

  #peek(target: TokenTarget | null): Token {
    this.alive()
    const token = this.#token(target)
    const at = this.#parts.clock.uptimeMs()
    if (token !== null && tokenFits(token.accessToken, token.endsAtUptimeMs - at, {})) {
      this.#use(token, target, at)
      return publicToken(token, "cache", this.#parts.clock)
    }
    this.#refuseTarget(target)
    this.#throwIfRefreshCannotHelp()
    this.#demand(token, false, target)
    throw new PendingRefreshError()
  }

  for(given: TokenTarget): TargetSession {
    const target = targetOf(given)
    const getToken = (options?: GetTokenOptions): Promise<Token> =>
      this.#get({ ...options, ...target }, false)
    return {
      getToken,
      peekToken: () => this.#peek(target),
      fetch: fetchWith({ getToken }),
      subscribe: (listener) => this.#subscribeFor(target, listener),
    }
  }

  #subscribeFor(target: TokenTarget | null, listener: (event: SessionEvent) => void): () => void {
    let lastToken = this.#token(target)
    return this.#parts.coordinator.subscribe((event) => {
      if (event.type !== "token") return callListener(listener, event)
      const token = tokenFor(event.token, target)
      // The login may have no token for this target yet. That does not mean that the login is
      // invalid.
      if (isSameVersion(token, lastToken) || (token === null && event.token !== null)) return
      lastToken = token
      callListener(listener, {
        type: "token",
        token: token && publicToken(token, this.#sourceOf(token), this.#parts.clock),
      })
    })
  }

  #happened(event: CoordinatorEvent): void {
    for (const wait of this.#waits) wait.happened(event)
    const outEvent = event.type === "token" ? this.#eventOf(event.token) : event
    if (outEvent !== null) for (const listener of this.#listeners) callListener(listener, outEvent)
  }

  /** Returns the event for subscribers, or null if only another target's token is new. */
  #eventOf(token: CurrentToken | null): SessionEvent | null {
    const first = tokenFor(token, null)
    const isKnown = token?.since !== undefined && isSameVersion(this.#lastAnnounced, first)
    this.#lastAnnounced = first
    if (first !== null) this.#remember(first.accessToken)
    return isKnown
      ? null
      : {
          type: "token",
          token: first && publicToken(first, this.#sourceOf(first), this.#parts.clock),
        }
  }

  #token(target: TokenTarget | null): CurrentToken | null {
    const token = tokenFor(this.#parts.coordinator.token(), target)
    if (token !== null) this.#remember(token.accessToken)
    return token
  }

  #remember(accessToken: string): void {
    if (this.#seenTokens.add(accessToken).size <= SEEN_TOKENS_MAX) return
    const [oldest = ""] = this.#seenTokens
    this.#seenTokens.delete(oldest)
  }

  #refuseTarget(target: TokenTarget | null): void {
    const token = this.#parts.coordinator.token()
    if (token === null || target === null) return
    if (!isTargetOfLogin(token, target)) throw targetUnknown(target)
    const refusal = refusalOf(token, target)
    if (refusal !== null) throw targetRefused(target, refusal)
  }

  /**
   * Waits for a token that satisfies the caller, or for the best one that the refresh rate limit
   * allows. `replaced` is the token that the last round was to replace.
   */
  async #satisfying(
    options: Wanted,
  ): Promise<{ readonly next: CurrentToken; readonly replaced: CurrentToken | null }> {
    const { clock, coordinator } = this.#parts
    const { target, timeoutMs = TIMEOUT_MS } = options
    const force = options.mode === "force"
    const startedAt = clock.uptimeMs()
    const endsMs = clock.nowMs() + timeoutMs
    const inTime = (): Wanted => ({ ...options, timeoutMs: Math.max(endsMs - clock.nowMs(), 0) })
    const status = coordinator.status()
    let wasLagging = mayLag(status) && status.holder === null
    // Nothing can be demanded without a version, so first learn the login's current token.
    const wasEmpty = coordinator.token() === null
    if (wasEmpty) await this.#newerThan(null, { ...options, target: null }, false)
    if (wasEmpty) this.#refuseTarget(target)
    let replaced = wasEmpty ? null : this.#token(target)
    let next = wasEmpty ? this.#token(target) : null
    let predatesCall = wasEmpty
    for (;;) {
      // More tokens may be on their way, and the rejected one may be among them.
      if (next !== null && !next.refreshedHere && this.#mayRejectNewer(options.rejected)) {
        await this.#catchUp(inTime())
        next = this.#token(target)
      }
      if (next !== null) {
        const leftMs = lacksAccessToken(next) ? 0 : next.endsAtUptimeMs - clock.uptimeMs()
        const isReissued = next.accessToken === replaced?.accessToken
        const candidate = candidateOf(next.accessToken, leftMs, options)
        const arrival = { ...candidate, isReissued, predatesCall }
        const unmet = stillUnmetBy(arrival, { ...options, force })
        if (leftMs > 0 && unmet === null) return { next, replaced }
        replaced = next
        if (leftMs > 0 && unmet !== null && heldMs(next, unmet, clock) > 0)
          return { next, replaced }
      }
      const isHeld = replaced !== null && heldMs(replaced, "force", clock) > 0
      next = await this.#usable(replaced, inTime(), force && !isHeld)
      const isOlderThanCall = wasIssuedBefore(next, startedAt)
      // A process that was up to date may share a refresh that was already in progress.
      predatesCall = force
        ? wasLagging && isOlderThanCall === true
        : (isOlderThanCall ?? wasLagging)
      if (isSameVersion(next, replaced)) return { next, replaced }
      wasLagging &&= isOlderThanCall === true
    }
  }

  /**
   * Waits for a newer token that callers can use. The next token may be unusable for two reasons,
   * and in both cases one more refresh is made:
   * - The response was truncated after its refresh token, so it has no access token. After two such
   *   responses the call fails. Otherwise each call would cost a refresh.
   * - The token has already expired. After two such tokens the call fails. A token that expired
   *   before the call began does not count. It comes, for example, from a store that has just
   *   become reachable.
   */
  async #usable(seen: CurrentToken | null, options: Wanted, force: boolean): Promise<CurrentToken> {
    const { clock, coordinator } = this.#parts
    const startedAt = clock.uptimeMs()
    const endsMs = clock.nowMs() + (options.timeoutMs ?? TIMEOUT_MS)
    let wasBare = lacksAccessToken(seen)
    let hasEnded = false
    const isNew = seen !== null && startedAt - seen.endsAtUptimeMs < WITHOUT_ACCESS_TOKEN_MS
    if (wasBare && isNew && !force && coordinator.status().holder === null) throw noAccessToken()
    let next = await this.#newerThan(seen, options, force)
    while (lacksAccessToken(next) || next.endsAtUptimeMs <= clock.uptimeMs()) {
      if (lacksAccessToken(next)) {
        if (wasBare) throw noAccessToken()
        wasBare = true
      } else if (next.endsAtUptimeMs > startedAt) {
        if (hasEnded) throw tokensAlreadyExpired()
        hasEnded = true
      }
      const timeoutMs = Math.max(endsMs - clock.nowMs(), 0)
      next = await this.#newerThan(next, { ...options, timeoutMs }, false)
    }
    return next
  }

  async #newerThan(
    seen: CurrentToken | null,
    options: Wanted,
    force: boolean,
  ): Promise<CurrentToken> {
    const { failFast, signal, target, timeoutMs = TIMEOUT_MS } = options
    const { clock, coordinator, mayMend = () => false } = this.#parts
    // Two tokens may come at the same moment. The first one ended the wait, so the second is
    // already here.
    const newest = this.#token(target)
    if (newest !== null && (seen === null || isOlder(seen, newest))) return newest
    const status = (): ClusterStatus => coordinator.status()
    // A gateway may respond with the token that it was asked to replace.
    const best = (): CurrentToken | null => {
      const token = this.#token(target)
      if (token === null) return null
      // A gateway reports an expired token only in its status, without a `token` event.
      if (seen === null) return token.expiresAtMs <= clock.wallMs() ? token : null
      if (!isSameVersion(token, seen)) return null
      const leftMs = token.endsAtUptimeMs - clock.uptimeMs()
      return bestToken(token, leftMs, { ...options, force }, clock) && token
    }
    const own = { best, clock, force, mayMend, seen, status, target }
    const wait = new TokenWait({ ...own, failFast, signal, timeoutMs })
    this.#waits.add(wait)
    try {
      if (failFast === true) coordinator.hurry?.()
      this.#demand(seen, force, target)
      return await wait.token
    } finally {
      this.#waits.delete(wait)
    }
  }

  #demand(seen: TokenVersion | null, force: boolean, target: TokenTarget | null): void {
    const { coordinator } = this.#parts
    const epoch = seen?.epoch ?? coordinator.token()?.epoch
    if (epoch === undefined) return
    const generation = seen?.generation ?? 0
    coordinator.demand({ epoch, generation, force, target: target ?? undefined })
  }

  #use(token: CurrentToken, target: TokenTarget | null, at: number): void {
    if (token === this.#used.token && at - this.#used.at < USED_EVERY_MS) return
    this.#used = { token, at }
    this.#parts.coordinator.used(target ?? undefined)
  }

  #sourceOf(token: CurrentToken): Token["source"] {
    if (this.#parts.via !== undefined) return this.#parts.via
    return token.refreshedHere ? "refresh" : "adopted"
  }

  /** Throws if waiting would not help, because the user has to do something. */
  #throwIfRefreshCannotHelp(force = false): void {
    const { coordinator } = this.#parts
    const status = coordinator.status()
    if (status.members.some((one) => one.self && one.capability === "witness"))
      throw witnessHasNoTokens()
    // After a recovery the old refresh token isn't sent any more, but the access token still works.
    if (force && status.cause === "login_awaited") throw loginRequired(status)
    if (status.stage !== "relogin") return
    // A stuck login may recover when a caller needs its token. After a rejection that wasn't clear,
    // it may recover when a caller forces a refresh.
    if (status.cause === "stuck" || force) this.#demand(this.#token(null), force, null)
    throw loginRequired(status)
  }
}

type Wanted = GetTokenOptions & { readonly target: TokenTarget | null }

function isSameVersion(a: TokenVersion | null, b: TokenVersion | null): boolean {
  return a?.epoch === b?.epoch && a?.generation === b?.generation
}
