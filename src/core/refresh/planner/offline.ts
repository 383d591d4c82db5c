/**
 * Schedules the refreshes of a member that has no contact with a leader. It asks every member that
 * it can reach for a newer token pair, and plans a local refresh if `may-send.ts` could allow one.
 * `planner.ts` decides whether a recorded pair is used meanwhile, and which pairs are offered to
 * the log later.
 */

import type { Random } from "../../base/random.ts"
import type { CauseCode, ReplayPolicy } from "../../oauth/types.ts"
import { issueDateErrorMs } from "../issue-date.ts"
import { type ClockReadings, expiresAtMs, type Lineage, type TokenPair } from "../types.ts"
import { reconnectFromMs } from "./connection-retry.ts"
import { type Fallback, refreshesLocally } from "./may-send.ts"
import { HOUR_MS } from "./refusals.ts"
import { backoffMs } from "./retry-times.ts"
import type { LocalFallbackOutcome } from "./types.ts"

export type LocalFallbackStep =
  /** Ask every member that can be reached for a newer pair. */
  | { readonly type: "ask" }
  /** Try to send this pair's refresh token. `consent` is true after a takeover. */
  | { readonly type: "spend"; readonly pair: TokenPair; readonly consent: boolean }
  /** `laterMs` is when to ask the members again, which isn't urgent. */
  | { readonly type: "wait"; readonly untilMs: number; readonly laterMs?: number }
  | null

/** What the step depends on. */
export interface LocalFallbackView {
  /** The newest pair that this member may use. */
  readonly pair: TokenPair
  readonly policy: ReplayPolicy | null
  readonly fallback: Fallback
  readonly isEagerOff: boolean
  /** The user insists on a refresh, or the API rejected the access token. */
  readonly force: boolean
}

/**
 * An election takes up to three seconds, so a member counts as partitioned only after this time.
 * Members that are asked respond sooner.
 */
const ALONE_AFTER_MS = 4_000
/** The shortest time between two questions, because the members need a moment to respond. */
const RESPONSE_MS = 500
/**
 * After this many questions, about five minutes, no caller is waiting any more and no reachable
 * member has a newer pair. From then on the interval doubles each time, until a caller needs a
 * token or a member comes back. So a cluster without a quorum becomes almost idle, but still finds
 * a member that came back unnoticed.
 */
const ASKS_BEFORE_LONGER_PAUSES = 10
/**
 * A refresh without a quorum is the last resort. Callers get the old access token until this long
 * before it expires, or until a tenth of its life is left if that is shorter.
 */
const SEND_BEFORE_END_MS = 60_000

export class LocalFallbackRefresh {
  readonly #random: Random
  /** When the last leader was lost, on the monotonic clock. Null while a leader is heard. */
  #sinceMs: number | null
  #questionsAsked = 0
  #nextAskMs = -Infinity
  #isRefreshing = false
  #failures = 0
  #holdUntilMs = -Infinity
  #reconnectFromMs = Infinity
  /**
   * The delay that the server asked for. It ends at `notBeforeMs` by the server's time, and at
   * `latestMs` on the monotonic clock at the latest.
   */
  #retry = { notBeforeMs: -Infinity, latestMs: -Infinity }
  /** The server rejects the client, so only the user causes an attempt before this time. */
  #clientRefusedUntilMs = -Infinity
  /** Refresh tokens that the server rejected. This member doesn't send them again. */
  readonly #refused = new Map<Lineage, CauseCode>()
  /** Refresh tokens that a request of this member may have used. */
  readonly #inDoubt = new Set<Lineage>()
  #isAllowedOnce = false
  #trouble: CauseCode | null = null

  constructor(random: Random, at: number) {
    this.#random = random
    this.#sinceMs = at
  }

  /**
   * When this member starts to count as partitioned, on the monotonic clock. From then on it uses
   * pairs that the log may lack. Infinity while a leader is heard.
   */
  get fromMs(): number {
    return this.#sinceMs === null ? Infinity : this.#sinceMs + ALONE_AFTER_MS
  }

  /**
   * Why the last attempt without the log failed. Null if there was none since a leader was heard.
   */
  get trouble(): CauseCode | null {
    return this.#trouble
  }

  get isRefreshing(): boolean {
    return this.#isRefreshing
  }

  /** When the next attempt may begin, on the monotonic clock. Null if it may begin now. */
  heldUntil(at: ClockReadings): number | null {
    const { notBeforeMs, latestMs } = this.#retry
    const byServer = Math.min(at.now + (notBeforeMs - at.wall), latestMs)
    const until = Math.max(this.#holdUntilMs, this.#clientRefusedUntilMs, byServer)
    return until > at.now ? until : null
  }

  /**
   * Called when a leader is found or lost. Also called after a sleep, because responses from before
   * the sleep are old.
   */
  leaderChanged(leader: boolean, at: ClockReadings): void {
    this.#sinceMs = leader ? null : at.now
    this.askNow()
    if (!leader) return
    this.#failures = 0
    this.#holdUntilMs = -Infinity
    this.#trouble = null
    this.#clientRefusedUntilMs = -Infinity
    this.#isAllowedOnce = false
  }

  /** A member without a leader counts as partitioned from now on. */
  skipElection(): void {
    if (this.#sinceMs !== null) this.#sinceMs = -Infinity
  }

  /** A caller needs a token, which ends the longer pauses between polls. */
  askSoon(): void {
    if (this.#questionsAsked > ASKS_BEFORE_LONGER_PAUSES) this.askNow()
  }

  /** Resets the backoff between polls, because another member may have a newer pair. */
  askNow(): void {
    this.#questionsAsked = 0
    this.#nextAskMs = -Infinity
  }

  /** A caller waits. Shortens the backoff if the last attempt failed to connect. */
  reconnectSoon(): void {
    this.#holdUntilMs = Math.min(this.#holdUntilMs, this.#reconnectFromMs)
  }

  /** The user accepts, for one attempt, what sending the refresh token from here may cost. */
  allow(): void {
    this.#isAllowedOnce = true
    this.#clientRefusedUntilMs = -Infinity
    this.#holdUntilMs = -Infinity
  }

  /** The user insists on another attempt although the server rejected the client. */
  retryRefusedClient(): void {
    this.#clientRefusedUntilMs = -Infinity
  }

  /**
   * Remembers that the server rejected this refresh token, in this run or, according to the
   * journal, in an earlier one.
   */
  refuse(lineage: Lineage, cause: CauseCode): void {
    this.#refused.set(lineage, cause)
  }

  /** Why the server rejected this refresh token when this member sent it. Null if it didn't. */
  refusalOf(lineage: Lineage): CauseCode | null {
    return this.#refused.get(lineage) ?? null
  }

  /** Called when the attempt has finished. `end` is null if it brought a pair. */
  ended(lineage: Lineage, end: LocalFallbackOutcome | null, at: ClockReadings): void {
    this.#isRefreshing = false
    this.#trouble = end?.cause ?? null
    if (end === null) {
      this.#failures = 0
      // The new pair may have the same refresh token.
      this.#inDoubt.delete(lineage)
      this.#refused.delete(lineage)
      return
    }
    this.#failures += 1
    this.#holdUntilMs = at.now + backoffMs(this.#failures, this.#random)
    this.#reconnectFromMs = end.type === "unsent" ? reconnectFromMs(end.cause, at.now) : Infinity
    if (end.type === "rejected") this.refuse(lineage, end.cause)
    if (end.type === "misconfigured") this.#clientRefusedUntilMs = at.now + HOUR_MS
    if (end.type === "retry-later") {
      this.#retry = { notBeforeMs: end.notBeforeMs, latestMs: at.now + end.delayMs }
    }
    if (end.type === "in-doubt") this.#inDoubt.add(lineage)
    if (end.cause === "too_late") {
      // A peer has sent the token first, and will have the new pair in a moment.
      this.#questionsAsked = 0
      this.#nextAskMs = at.now + RESPONSE_MS
    }
  }

  /**
   * Returns the next step while no leader is heard and a newer pair is needed. The planner performs
   * it at once.
   */
  next(view: LocalFallbackView, at: ClockReadings): LocalFallbackStep {
    if (this.#sinceMs === null || this.#isRefreshing) return null
    if (this.#nextAskMs <= at.now) {
      this.#questionsAsked += 1
      const patience = 2 ** Math.max(this.#questionsAsked - ASKS_BEFORE_LONGER_PAUSES, 0)
      this.#nextAskMs =
        at.now + (RESPONSE_MS + backoffMs(this.#questionsAsked, this.#random)) * patience
      return { type: "ask" }
    }
    const spendMs = this.#spendAtMs(view, at)
    if (spendMs > at.now) {
      const askMs = this.#nextAskMs
      return this.#questionsAsked > ASKS_BEFORE_LONGER_PAUSES
        ? { type: "wait", untilMs: spendMs, laterMs: askMs }
        : { type: "wait", untilMs: Math.min(spendMs, askMs) }
    }
    const { pair } = view
    const consent = this.#isAllowedOnce
    this.#isAllowedOnce = false
    this.#isRefreshing = true
    return { type: "spend", pair, consent }
  }

  /**
   * When this member may use the local fallback, on the monotonic clock. Infinity if it never may.
   */
  #spendAtMs(view: LocalFallbackView, at: ClockReadings): number {
    const { force, isEagerOff, pair } = view
    if (this.#refused.has(pair.lineage)) return Infinity
    const policy = view.policy?.type ?? null
    const isFutile = this.#inDoubt.has(pair.lineage) && policy !== "multi-use"
    const isAutomatic =
      refreshesLocally({ fallback: view.fallback, isEagerOff, policy }) && !isFutile
    if (!isAutomatic && !this.#isAllowedOnce) return Infinity
    const margin = Math.min(SEND_BEFORE_END_MS, pair.lifetimeMs / 10)
    // Without the lock, the request may be a reuse. A disputed time doesn't bring that risk forward.
    const evidence = policy === "multi-use" ? at : { ...at, disputedMs: 0 }
    const endsMs = expiresAtMs(pair) - issueDateErrorMs(pair, evidence)
    const due = force || this.#isAllowedOnce ? -Infinity : endsMs - margin
    return Math.max(this.fromMs, at.now + (due - at.wall), this.heldUntil(at) ?? -Infinity)
  }
}
