/**
 * Judges what an application gets from its calls, while the faults last. Like `story/judge.ts`,
 * whose rules it continues, it uses no code of the product. The story makes one call at a time.
 *
 * 4. A caller has a token within 15 s of its last excuse. The token has the expiry that it states,
 *    meets the call's options, and wasn't replaced before the call. An error is one that an excuse
 *    allows, and comes by its deadline. Even a cached token is of no login that was replaced or
 *    logged out five minutes ago, if the device has had a quorum in reach since (invariant 14).
 * 5. The same goes for a command's error, and its success is true. A login works. A logout is
 *    committed once its device has a quorum, and no device refreshes that login afterwards. A
 *    revocation is confirmed if the server took the newest token, and only then. A removed device
 *    gets no later token. (A `safe` takeover excuses nothing in rule 1.)
 * 6. The server gets no needless request: none before its `Retry-After` has passed, few in a
 *    minute, and none for a young token that no caller has rejected. It gets no token of another
 *    server (`versions.ts`).
 */

import type { Judge } from "../story/judge.ts"
import {
  AFTER_RESEND,
  type Command,
  COMMAND_MS,
  type Deadlines,
  ENDED,
  type Excuse,
  IN_DOUBT,
  LOGGED_OUT,
  namesOf,
  NO_QUORUM,
  PROMPT_MS,
  TIMEOUT_MS,
} from "./excuses.ts"
import { overdue, progress, worstOf } from "./grades.ts"
import { COMMIT_AFTER_OUTAGE_MS, type Facts, Obstacles } from "./obstacles.ts"

/** Timers fire a little late, and a `Date` header has whole seconds. */
const TOLERANCE_MS = 2_000
/** The result of a request has been committed after this time. */
const ATTEMPT_MS = 3_000
/** The rate limit can't count a refresh that isn't committed, so this delay follows each one. */
const UNCOUNTED_REFRESH_MS = 12_000
const REQUESTS_PER_MINUTE_MAX = 12
/** For this long after it has asked the others, a device may use the login that it knows. */
const UNCHECKED_MS = 300_000

/** A stretch of time on one device, with every excuse that it had in it. */
export interface Period {
  readonly device: string
  readonly startMs: number
  readonly excuses: Set<Excuse>
  /** When it last had an excuse, or else the start. */
  excusedAtMs: number
  /** When the first attempt to refresh was made in it. */
  attemptAtMs?: number
}

/** The options of `getToken` that the judge knows. Tokens are named by their refresh token. */
export interface Wish {
  readonly rejected?: string | undefined
  readonly isForced?: boolean | undefined
  readonly minTtlMs?: number | undefined
  readonly timeoutMs?: number | undefined
  readonly failFast?: boolean | undefined
}

export interface Served {
  readonly refreshToken: string
  /** In simulated time. */
  readonly expiresAtMs: number
  /** True if the token says that the rate limit has kept it from meeting the options. */
  readonly isUnmet: boolean
}

interface Failure {
  readonly code: string
  readonly tookMs: number
  /** How long a backoff or an earlier request has delayed the call's first attempt. */
  readonly pausedMs: number
  /** True if another device had yet to commit its logout when the call began. */
  readonly awaitsLogout: boolean
}

export interface TokenCall extends Period {
  served(token: Served): string | null
  /** Call the result a few seconds later, when an attempt that had begun has reached the server. */
  failed(code: string): () => string | null
}

export class CallJudge {
  readonly obstacles: Obstacles
  readonly #judge: Judge
  readonly #facts: Facts
  readonly #calls = new Set<Period>()
  /** For each device, the time since it was last known to be up to date and well. */
  readonly #histories = new Map<string, Period>()
  readonly #excusedAtMs = new Map<string, number>()
  readonly #requestTimes: number[] = []
  readonly #sent = new Set<string>()
  /** The refresh tokens that a caller or a command wants to have replaced. */
  readonly #unwanted = new Set<string>()
  #retryAfter: { readonly refreshToken: string; readonly untilMs: number } | null = null
  /** For each removed device, the refresh tokens that were issued before its removal. */
  readonly #removed = new Map<string, ReadonlySet<string>>()
  readonly #revoked = new Set<string>()
  /** The refresh tokens whose revocation was reported as unconfirmed. */
  readonly #unconfirmed: string[] = []
  readonly #served = new Set<string>()
  /** The newest refresh token at the last update. */
  #newest: string | null = null
  /** When a new login or a logout was committed over each login, at the latest. */
  readonly #replacedAtMs = new Map<object, number>()
  /** When each device last ran without a quorum in reach. */
  readonly #cutOffAtMs = new Map<string, number>()

  constructor(judge: Judge, facts: Facts) {
    this.#judge = judge
    this.#facts = facts
    this.obstacles = new Obstacles(judge, facts)
  }

  /** Call this before and after each change of the facts, and each second while a caller waits. */
  update(): void {
    const facts = this.#facts
    this.obstacles.update()
    this.#noteReplacedLogin()
    const histories = facts.devices().map((device) => this.historyOf(device))
    for (const period of [...histories, ...this.#calls]) {
      this.#noteAttempt(period)
      if (!facts.isRunning(period.device)) continue
      for (const excuse of this.obstacles.excusesOf(period.device)) {
        period.excuses.add(excuse)
        period.excusedAtMs = facts.nowMs()
        this.#excusedAtMs.set(period.device, facts.nowMs())
        if (excuse === NO_QUORUM) this.#cutOffAtMs.set(period.device, facts.nowMs())
      }
    }
  }

  #noteReplacedLogin(): void {
    const [judge, before] = [this.#judge, this.#newest]
    this.#newest = judge.newest()
    if (before === null || this.#replacedAtMs.has(judge.loginOf(before))) return
    if (judge.ageOf(before) === "of another login" || this.obstacles.isLoggedOut(before))
      this.#replacedAtMs.set(judge.loginOf(before), this.#facts.nowMs())
  }

  /** Rule 4, for a call that began at `startMs` and has handed out or accepted this token. */
  usedLogin(device: string, refreshToken: string, startMs: number): string | null {
    const replacedAtMs = this.#replacedAtMs.get(this.#judge.loginOf(refreshToken)) ?? Infinity
    const knowableMs = Math.max(replacedAtMs, this.#cutOffAtMs.get(device) ?? -Infinity)
    if (startMs <= knowableMs + UNCHECKED_MS + PROMPT_MS) return null
    const minutes = Math.round((startMs - replacedAtMs) / 60_000)
    return `rule 4: ${device} uses ${refreshToken}, whose login was replaced ${minutes} min ago`
  }

  #noteAttempt(period: Period): void {
    const atMs = this.#facts.attemptAtMs()
    if (atMs >= period.startMs) period.attemptAtMs ??= atMs
  }

  /** Empty if the device is owed a token now. */
  excuses(device: string): readonly Excuse[] {
    this.update()
    return this.obstacles.excusesOf(device)
  }

  /** What the device may still believe, because an idle device hears nothing. */
  historyOf(device: string): Period {
    const history = this.#histories.get(device) ?? this.#period(device)
    this.#histories.set(device, history)
    return history
  }

  /** True if the device has had no excuse for longer than its longest backoff. */
  isCalm(device: string): boolean {
    return (
      this.#facts.nowMs() > (this.#excusedAtMs.get(device) ?? -Infinity) + COMMIT_AFTER_OUTAGE_MS
    )
  }

  #period(device: string): Period {
    const startMs = this.#facts.nowMs()
    return { device, startMs, excuses: new Set(), excusedAtMs: startMs }
  }

  #begin(device: string): Period {
    const call = this.#period(device)
    this.#calls.add(call)
    this.update()
    // Without a quorum, a device can't learn that a problem is over.
    if (call.excuses.has(NO_QUORUM))
      for (const old of this.historyOf(device).excuses)
        if (old !== LOGGED_OUT) call.excuses.add(old)
    return call
  }

  /** @returns how long the call took. */
  #end(call: Period): number {
    this.update()
    this.#calls.delete(call)
    return Math.round(this.#facts.nowMs() - call.startMs)
  }

  // -- what the server sees ---------------------------------------------------------------------

  /** Rules 5 and 6. A refresh worker may repeat a request that began before the logout. */
  requested(device: string, refreshToken: string): string | null {
    const facts = this.#facts
    const [nowMs, isFirst, asked] = [facts.nowMs(), !this.#sent.has(refreshToken), this.#retryAfter]
    this.update()
    this.obstacles.requested(device, refreshToken)
    this.#sent.add(refreshToken)
    this.#requestTimes.push(nowMs)
    const seconds = facts.serverFailure()?.faults?.outage?.retryAfterSeconds
    if (seconds !== undefined) this.#retryAfter = { refreshToken, untilMs: nowMs + 1_000 * seconds }
    if (isFirst && this.obstacles.isLoggedOut(refreshToken))
      return `rule 5: ${device} refreshes a login whose logout has had a quorum`
    if (asked?.refreshToken === refreshToken && nowMs < asked.untilMs - TOLERANCE_MS)
      return `rule 6: ${device} sends before the server's Retry-After has passed`
    if (this.#requestsSince(nowMs - 60_000) > REQUESTS_PER_MINUTE_MAX)
      return `rule 6: ${device} floods the server`
    const isYoung = nowMs < facts.issuedAtMs(refreshToken) + facts.lifetimeMs / 2
    // A removal changes the keys, which takes a refresh.
    const hasRemoval = facts.devices().some((one) => !facts.isMember(one))
    if (!isYoung || hasRemoval || this.#unwanted.has(refreshToken)) return null
    return `rule 6: ${device} refreshes ${refreshToken}, which nobody wants to have replaced`
  }

  #requestsSince(ms: number): number {
    return this.#requestTimes.length - 1 - this.#requestTimes.findLastIndex((atMs) => atMs < ms)
  }

  revocationReceived(refreshToken: string): void {
    this.#revoked.add(refreshToken)
  }

  /** The user asks for a refresh. */
  refreshRequested(): void {
    for (const token of this.#judge.issued()) this.#unwanted.add(token)
  }

  /** A takeover refreshes now, whatever delay the server has asked for. */
  takeoverConfirmed(): void {
    this.refreshRequested()
    this.#retryAfter = null
  }

  // -- tokens -----------------------------------------------------------------------------------

  /** Rules 4 and 5. */
  tokenRequested(device: string, wish: Wish = {}): TokenCall {
    const [issued, working] = [this.#judge.issued(), this.#judge.working()]
    if (wish.isForced === true || wish.minTtlMs !== undefined) this.refreshRequested()
    if (wish.rejected !== undefined) this.#unwanted.add(wish.rejected)
    const call = this.#begin(device)
    this.obstacles.called(device)
    const isPaused =
      this.obstacles.isBackingOff || call.excuses.has(IN_DOUBT) || call.excuses.has(AFTER_RESEND)
    const hangsMs = Math.floor(this.obstacles.hangsForMs(device))
    const awaitsLogout = this.obstacles.hasPendingLogoutElsewhere(device)
    return Object.assign(call, {
      failed: (code: string) => {
        const [tookMs, late] = [this.#end(call), this.#late(call)]
        const lacksMetadata =
          code === "TIMEOUT" && this.#facts.serverFailure()?.metadata !== undefined
        const lastAttemptMs = this.#facts.attemptAtMs()
        return () => {
          this.#noteAttempt(call)
          // The metadata is also read ahead during a backoff, so the attempt may be the last read.
          if (lacksMetadata && call.attemptAtMs !== undefined) call.attemptAtMs = lastAttemptMs
          const pausedMs = isPaused
            ? (call.attemptAtMs ?? call.startMs + hangsMs) - call.startMs
            : 0
          return worstOf([
            this.#wrongError(call, wish, { awaitsLogout, code, pausedMs, tookMs }),
            late,
          ])
        }
      },
      served: (token: Served) => {
        const { isUnmet, refreshToken } = token
        // A cached token may be old, because a device asks only every five minutes.
        const isCached = this.#end(call) === 0 && wish.rejected === undefined
        if (this.#removed.get(device)?.has(refreshToken) === false)
          return `rule 5: ${device} gets the token of ${refreshToken}, issued after its removal`
        if (this.#facts.mismatch(device, refreshToken) !== null)
          return `rule 4: ${device} gets the token of ${refreshToken}, which is of another server`
        const isOld = issued.has(refreshToken)
        if (!isOld && this.excuses(device).length === 0) this.#histories.delete(device)
        // A login whose command has failed may still be committed.
        const isReplaced = isOld && ![working, this.#judge.working()].includes(refreshToken)
        const mayBeBehind = isCached || this.obstacles.hasUninformedPeer(device)
        // A forced call shares a refresh that is in flight.
        const wasInFlight =
          !this.#served.has(refreshToken) &&
          call.startMs < this.#facts.issuedAtMs(refreshToken) + ATTEMPT_MS
        this.#served.add(refreshToken)
        const flaw =
          isReplaced && call.excuses.size === 0 && !mayBeBehind && !isUnmet
            ? `which ${working} had replaced`
            : this.#flawOf(token, wish, isOld && !wasInFlight, call.excuses)
        return flaw === null
          ? (this.usedLogin(device, refreshToken, call.startMs) ?? this.#late(call))
          : `rule 4: ${device} gets the token of ${refreshToken}, ${flaw}`
      },
    })
  }

  #flawOf(
    { expiresAtMs, isUnmet, refreshToken }: Served,
    wish: Wish,
    isOld: boolean,
    excuses: ReadonlySet<Excuse>,
  ): string | null {
    const facts = this.#facts
    const [nowMs, issuedAtMs] = [facts.nowMs(), facts.issuedAtMs(refreshToken)]
    const endMs = issuedAtMs + facts.lifetimeMs
    if (nowMs >= endMs) return "which has expired"
    if (expiresAtMs > endMs + TOLERANCE_MS || expiresAtMs < endMs - 60_000)
      return `whose expiry is wrong by ${Math.round(expiresAtMs - endMs)} ms`
    const isHeld = [...excuses].some(({ holdsToken }) => holdsToken)
    const isUncounted = excuses.has(NO_QUORUM) && nowMs < issuedAtMs + UNCOUNTED_REFRESH_MS
    if (isUnmet)
      return isHeld || isUncounted || this.#requestsSince(nowMs - 90_000) >= 5
        ? null
        : "although no rate limit applies"
    if (refreshToken === wish.rejected) return "which it has rejected"
    if (wish.isForced === true && isOld && excuses.size === 0)
      return "although it has forced a refresh"
    return endMs - nowMs < (wish.minTtlMs ?? 0) ? "which expires too soon" : null
  }

  #wrongError(
    call: Period,
    { failFast = false, timeoutMs = TIMEOUT_MS }: Wish,
    { awaitsLogout, code, pausedMs, tookMs }: Failure,
  ): string | null {
    const excuses = call.excuses.has(LOGGED_OUT) ? [LOGGED_OUT] : [...call.excuses]
    const allowed = excuses.map(({ getToken, isTransient }): Deadlines => {
      if (!failFast || !("TIMEOUT" in getToken)) return getToken
      return { ...(isTransient !== true && getToken), NO_VALID_TOKEN: PROMPT_MS }
    })
    const isEarly = !failFast && tookMs < PROMPT_MS && excuses.every((one) => one.isTransient)
    // An attempt that is due within the timeout may succeed, so it is worth the wait.
    if (pausedMs > timeoutMs - ATTEMPT_MS) allowed.push({ TIMEOUT: TIMEOUT_MS })
    if (awaitsLogout && !call.excuses.has(LOGGED_OUT) && call.excuses.has(ENDED))
      allowed.push({ LOGIN_REQUIRED: TIMEOUT_MS })
    const spentMs = code === "TIMEOUT" || pausedMs > tookMs ? tookMs : tookMs - pausedMs
    // No rejection can be reported before its response has arrived.
    const slowMs =
      code === "LOGIN_REQUIRED" && call.attemptAtMs !== undefined
        ? (this.#facts.serverFailure()?.route?.slowMs ?? 0)
        : 0
    // The deadlines are those of a call with the default timeout.
    const lateMs = overdueMs(allowed, code, spentMs - slowMs - (timeoutMs - TIMEOUT_MS))
    const finding = `rule 4: ${call.device} gets ${code} after ${tookMs} ms, while ${namesOf(excuses)}`
    if (isEarly) return progress(finding)
    return lateMs > TOLERANCE_MS ? overdue(lateMs, finding) : null
  }

  #late({ device, excusedAtMs }: Period): string | null {
    const waitedMs = Math.round(this.#facts.nowMs() - excusedAtMs)
    if (waitedMs <= PROMPT_MS) return null
    return overdue(waitedMs - PROMPT_MS, `rule 4: ${device} waits ${waitedMs} ms with no excuse`)
  }

  /** Rule 4, for a program that only reads a file. It has run for longer than a caller may wait. */
  fileHolds(device: string, refreshToken: string | null): string | null {
    const facts = this.#facts
    if (this.excuses(device).includes(LOGGED_OUT) && refreshToken !== null)
      return `rule 4: the token file of ${device} outlasts its logout`
    const { excusedAtMs, excuses } = this.historyOf(device)
    // The file's own backoff is a minute at most.
    if (excuses.size > 0 && facts.nowMs() < excusedAtMs + 60_000 + PROMPT_MS) return null
    if (refreshToken !== null && facts.nowMs() < facts.issuedAtMs(refreshToken) + facts.lifetimeMs)
      return null
    return progress(`rule 4: the token file of ${device} has no valid token`)
  }

  // -- commands ---------------------------------------------------------------------------------

  /**
   * Rule 5. Call the result with the code of the command's error, or with null.
   *
   * @param expected the errors that the story has provoked for this call.
   */
  commandGiven(
    device: string,
    command: Command,
    expected: Deadlines = {},
  ): (code: string | null) => string | null {
    const call = this.#begin(device)
    return (code) => {
      const tookMs = this.#end(call)
      const allowed = [expected, ...[...call.excuses].map((one) => one.commands?.[command] ?? {})]
      const lateMs = code === null ? tookMs - COMMAND_MS : overdueMs(allowed, code, tookMs)
      if (lateMs <= (code === null ? 0 : TOLERANCE_MS)) return null
      const end = `${code ?? "success"} after ${tookMs} ms`
      return overdue(
        lateMs,
        `rule 5: ${command} on ${device} ends with ${end}, while ${namesOf(call.excuses)}`,
      )
    }
  }

  /** Rule 5. A login has succeeded, and has returned the token of `returned`. */
  loggedIn(device: string, authorized: string | null, returned: string): string | null {
    this.update()
    this.obstacles.loggedIn(device)
    if (returned === authorized && this.#judge.working() === authorized) return null
    return `rule 5: the login on ${device} has succeeded, but ${authorized} isn't in use`
  }

  /** Rule 5. Call the result if the command succeeds, with what it says about a revocation. */
  logoutRequested(
    device: string,
    mayMissToken = false,
  ): (isRevoked: boolean | null) => string | null {
    const failure = this.#facts.serverFailure()
    // Without a quorum, or while another device has the newest token, it can only name its own.
    const isInformed = this.excuses(device).every((excuse) => excuse === failure)
    const working = this.#judge.working()
    const newest = isInformed && !mayMissToken ? working : null
    const succeeded = this.obstacles.logoutRequested(device)
    return (isRevoked) => {
      succeeded()
      // The result also speaks for the earlier revocations that are still pending.
      const isPending = this.#unconfirmed.some((token) => !this.#revoked.has(token))
      if (isRevoked === false && working !== null) this.#unconfirmed.push(working)
      if (isRevoked === null || newest === null) return null
      if (isRevoked ? this.#revoked.has(newest) : failure !== null || isPending) return null
      return isRevoked
        ? `rule 5: ${device} confirms a revocation, but the server hasn't taken ${newest}`
        : progress(`rule 5: ${device} doesn't confirm a revocation, although the server works`)
    }
  }

  /** A removal has succeeded, or the device has left. */
  removed(device: string): void {
    this.#removed.set(device, this.#judge.issued())
  }
}

/** How long after its last deadline the error has come. Infinity if nothing allows it. */
function overdueMs(allowed: readonly Deadlines[], code: string, tookMs: number): number {
  return tookMs - Math.max(...allowed.map((deadlines) => deadlines[code] ?? -Infinity))
}
