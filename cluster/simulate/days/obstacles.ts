/**
 * Works out which excuses a device has, from what the story did and what the server saw. Like the
 * judges that ask it, it uses no code of the product.
 */

import type { Judge } from "../story/judge.ts"
import * as EXCUSE from "./excuses.ts"
import type { Excuse } from "./excuses.ts"
import type { ServerFailure } from "./server-failures.ts"

/** How long a device with a quorum may take to commit a logout or the result of a refresh. */
const COMMIT_MS = 25_000
/** The same if its quorum has returned while it ran. It may be in a backoff of five minutes. */
export const COMMIT_AFTER_OUTAGE_MS = 360_000
/** How long a sender waits for a response. */
const RESPONSE_MS = 120_000
/** After this time, a failed request can't arrive any more. */
const FAILED_REQUEST_MS = 150_000
/** How long a device waits for a silent lock holder before it asks for a login. */
const STUCK_MS = 600_000
/** A committer does what is due within this time after its application has ended. */
const COMMITTER_MS = 480_000

/** What the story knows, because it has arranged it. */
export interface Facts {
  readonly lifetimeMs: number
  devices(): readonly string[]
  nowMs(): number
  isRunning(device: string): boolean
  isMember(device: string): boolean
  /** True if the device runs, is a member, and certainly reaches a majority of the voters. */
  hasQuorum(device: string): boolean
  /** When its application ended, if the machine has been on with a quorum in reach since. */
  quitAtMs(device: string): number | null
  areConnected(device: string, other: string): boolean
  serverFailure(): ServerFailure | null
  /** When a device last sent a refresh, or failed to read the metadata for one. */
  attemptAtMs(): number
  /** Why the device's application can't use the login of this token. Null if it can. */
  mismatch(device: string, refreshToken: string): Excuse | null
  issuedAtMs(refreshToken: string): number
}

interface Request {
  readonly device: string
  readonly atMs: number
  readonly refreshToken: string
  readonly failure: ServerFailure | null
  /** True if an earlier request with this token is in doubt. */
  readonly isResend: boolean
  isCommitted: boolean
  /** When the sender has woken, if it has slept while it waited for the response. */
  resumedAtMs?: number
}

interface Logout {
  readonly device: string
  readonly atMs: number
  /** The logins that it certainly ends. It may end those that its device had missed, too. */
  readonly ends: readonly object[]
  /** The devices that its news can have reached, from one peer to the next. */
  readonly knownOn: Set<string>
}

export class Obstacles {
  readonly #judge: Judge
  readonly #facts: Facts
  /** For each device with a quorum, by when it has committed what it knew before it had one. */
  readonly #caughtUpAtMs = new Map<string, number>()
  /** Since when each running device has run. */
  readonly #running = new Map<string, number>()
  /** The devices that have had no response from the server since their machine has booted. */
  readonly #withoutTime = new Set<string>()
  /** Those of them that may have asked the server for its time in vain. */
  readonly #refusedTime = new Set<string>()
  /** The devices on which no caller has used the login since their application's last exit. */
  readonly #withoutCaller = new Set<string>()
  /** When each device had its first caller since the last request. An idle one reads nothing. */
  readonly #firstCallAtMs = new Map<string, number>()
  /** When each device first had a quorum in its present run. Only then does it apply its log. */
  readonly #firstQuorumAtMs = new Map<string, number>()
  #request: Request | null = null
  /** The in-doubt request at each device's loss of the quorum. It can't read how that has ended. */
  readonly #lastSeenInDoubt = new Map<string, Request | null>()
  /** The failures since the last success, and until when each may delay the next attempt. */
  readonly #failures = new Map<ServerFailure, number>()
  #failedRequests = 0
  #serverWorkedAtMs = -Infinity
  #authorized: { readonly refreshToken: string; readonly atMs: number } | null = null
  /** The logins for which the server has refused a refresh as too early. */
  readonly #lateLogins = new Set<object>()
  #isLoggingOut = false
  /** The logouts that only their devices may know. */
  #logouts: readonly Logout[] = []
  readonly #loggedOutLogins = new Set<object>()
  /** The devices at which the user has logged out since the last login. */
  readonly #loggedOutDevices = new Set<string>()
  /** The logins that a device can't tell from those before its logout, by their refresh token. */
  readonly #withheld: (readonly [device: string, refreshToken: string])[] = []

  constructor(judge: Judge, facts: Facts) {
    this.#judge = judge
    this.#facts = facts
  }

  update(): void {
    const facts = this.#facts
    const [request, failure, nowMs] = [this.#request, facts.serverFailure(), facts.nowMs()]
    for (const device of facts.devices()) {
      const waitMs = this.#running.has(device) ? COMMIT_AFTER_OUTAGE_MS : COMMIT_MS
      if (!facts.hasQuorum(device)) this.#caughtUpAtMs.delete(device)
      else if (!this.#caughtUpAtMs.has(device)) this.#caughtUpAtMs.set(device, nowMs + waitMs)
      if (facts.hasQuorum(device) && !this.#firstQuorumAtMs.has(device))
        this.#firstQuorumAtMs.set(device, nowMs)
      if (facts.isRunning(device)) this.#running.set(device, this.#running.get(device) ?? nowMs)
      else this.#running.delete(device)
      if (!this.#withoutTime.has(device)) this.#refusedTime.delete(device)
      else if (failure?.route?.refused !== undefined) this.#refusedTime.add(device)
      if (facts.hasQuorum(device)) this.#lastSeenInDoubt.delete(device)
      else if (!this.#lastSeenInDoubt.has(device))
        this.#lastSeenInDoubt.set(device, request && this.#isInDoubt(request) ? request : null)
    }
    if (request !== null && nowMs >= this.#actsAtMs(request.device, request.atMs + COMMIT_MS))
      request.isCommitted = true
    if (failure === null) this.#serverWorkedAtMs = nowMs
    else {
      const { pauseMs, laterPauseMs = pauseMs } = failure
      const untilMs = nowMs + (this.#failedRequests > 1 ? laterPauseMs : pauseMs)
      // A failure that no attempt has met causes no backoff.
      if (facts.attemptAtMs() >= this.#serverWorkedAtMs)
        this.#failures.set(failure, Math.max(untilMs, this.#heldUntilMs(failure)))
      else if (!this.#failures.has(failure)) this.#failures.set(failure, -Infinity)
    }
    for (const logout of this.#logouts) {
      for (const one of logout.knownOn)
        for (const peer of facts.devices())
          if (facts.areConnected(one, peer)) logout.knownOn.add(peer)
      if (nowMs >= logout.atMs + COMMIT_MS && this.#isCaughtUp(logout.device))
        this.#committed(logout)
    }
  }

  // -- what happens -----------------------------------------------------------------------------

  requested(device: string, refreshToken: string): void {
    const [atMs, failure, last] = [
      this.#facts.nowMs(),
      this.#failureOf(refreshToken),
      this.#request,
    ]
    if (failure?.faults?.refusesEarly === true)
      this.#lateLogins.add(this.#judge.loginOf(refreshToken))
    const isResend = last?.refreshToken === refreshToken && this.#isInDoubt(last)
    this.#request = { device, atMs, refreshToken, failure, isResend, isCommitted: false }
    this.#firstCallAtMs.clear()
    if (hasFailed(this.#request)) this.#failedRequests += 1
    else this.#forgetFailures()
    if (failure === null) this.#withoutTime.delete(device)
  }

  /** True if this cause names the response to a resend, or a doubt whose resend can't connect. */
  isResendCause(cause: string | null): boolean {
    const request = this.#request
    if (request === null) return false
    const isRefused = this.#facts.serverFailure()?.route?.refused !== undefined
    if (isRefused && cause === "in_doubt" && this.#isInDoubt(request)) return true
    return request.isResend && request.failure?.resendCause === cause
  }

  #failureOf(refreshToken: string): ServerFailure | null {
    const failure = this.#facts.serverFailure()
    return failure?.faults?.refusesEarly === true && this.#hasExpired(refreshToken) ? null : failure
  }

  #hasExpired(refreshToken: string): boolean {
    const facts = this.#facts
    return facts.nowMs() >= facts.issuedAtMs(refreshToken) + facts.lifetimeMs
  }

  lostPower(device: string): void {
    this.#withoutTime.add(device)
  }

  restarted(device: string): void {
    if (!this.#facts.hasQuorum(device)) this.#firstQuorumAtMs.delete(device)
    this.#withoutCaller.add(device)
  }

  /** A request that was open during a sleep may leave the machine only now. */
  woke(device: string, sleptAtMs: number): void {
    const request = this.#request
    if (request?.device === device && sleptAtMs < failedAtMs(request))
      request.resumedAtMs = this.#facts.nowMs()
  }

  called(device: string): void {
    const isApart = !this.#facts.areConnected(device, this.#request?.device ?? device)
    if (isApart && !this.#firstCallAtMs.has(device))
      this.#firstCallAtMs.set(device, this.#facts.nowMs())
    const newest = this.#judge.newest()
    if (newest === null || this.#facts.mismatch(device, newest) === null)
      this.#withoutCaller.delete(device)
  }

  /** The user has authorized a login, and the server has issued this token. */
  authorized(device: string, refreshToken: string): void {
    this.#authorized = { refreshToken, atMs: this.#facts.nowMs() }
    this.#loggedOutDevices.clear()
    for (const logout of this.#logouts)
      if (logout.device !== device) this.#withheld.push([logout.device, refreshToken])
  }

  /** The user has pressed "try now". With a quorum, that ends the backoff after a rejection. */
  retryRequested(device: string): void {
    if (!this.#facts.hasQuorum(device)) return
    for (const failure of this.#failures.keys())
      if (failure.laterPauseMs !== undefined)
        this.#failures.set(failure, this.#heldUntilMs(failure))
  }

  loggedIn(device: string): void {
    for (const logout of this.#logouts) if (logout.device === device) this.#committed(logout)
    this.#forgetFailures()
  }

  /** Call the result if the command succeeds. */
  logoutRequested(device: string): () => void {
    const ends = this.#judge.loginsServed(this.#isCaughtUp(device) ? undefined : device)
    this.#isLoggingOut = true
    return () => {
      this.#isLoggingOut = false
      this.#logouts = [
        ...this.#logouts,
        { device, atMs: this.#facts.nowMs(), ends, knownOn: new Set([device]) },
      ]
      this.#loggedOutDevices.add(device)
    }
  }

  #committed(logout: Logout): void {
    for (const login of logout.ends) this.#loggedOutLogins.add(login)
    this.#logouts = this.#logouts.filter((other) => other !== logout)
  }

  /** After some rejections, the access token isn't replaced until it expires. */
  #heldUntilMs({ holdsToken }: ServerFailure): number {
    if (holdsToken !== true || this.#request === null) return -Infinity
    return this.#facts.issuedAtMs(this.#request.refreshToken) + this.#facts.lifetimeMs
  }

  #forgetFailures(): void {
    this.#failures.clear()
    this.#failedRequests = 0
  }

  // -- what follows -----------------------------------------------------------------------------

  /** True if a logout of this token's login has had a quorum. */
  isLoggedOut(refreshToken: string): boolean {
    return this.#loggedOutLogins.has(this.#judge.loginOf(refreshToken))
  }

  /** True if a failed request is in the log, and its sender is off and has missed its resend. */
  seesAbandonedRefresh(device: string): boolean {
    const request = this.#request
    if (request?.isCommitted !== true || (request.failure?.faults?.outage?.status ?? 0) < 500)
      return false
    const expiryMs = this.#facts.issuedAtMs(request.refreshToken) + this.#facts.lifetimeMs
    const isOver =
      this.#facts.nowMs() >
      Math.max(request.atMs, expiryMs, this.#running.get(device) ?? Infinity) + STUCK_MS
    return isOver && this.#isInDoubt(request) && !this.#facts.isRunning(request.device)
  }

  /** True if the next attempt may have to wait, because the last one has failed. */
  get isBackingOff(): boolean {
    const [nowMs, present] = [this.#facts.nowMs(), this.#facts.serverFailure()]
    const hasPause = [...this.#failures].some(([one, ms]) => one !== present && nowMs < ms)
    return hasPause || this.#failedRequests > 0
  }

  /** For how much longer the device waits for a response that will never come, in ms. */
  hangsForMs(device: string): number {
    const request = this.#request
    if (request?.device !== device || request.failure?.token !== "in doubt") return 0
    return Math.max(failedAtMs(request) - this.#facts.nowMs(), 0)
  }

  startsNow(device: string): boolean {
    return this.#running.get(device) === this.#facts.nowMs()
  }

  wasSentBy(device: string, sinceMs: number): boolean {
    return this.#request?.device === device && this.#request.atMs >= sinceMs
  }

  wasSentElsewhere(device: string, sinceMs: number): boolean {
    const request = this.#request
    return request !== null && request.device !== device && request.atMs > sinceMs
  }

  isResentElsewhere(device: string): boolean {
    const request = this.#request
    return request !== null && request.device !== device && this.#isInDoubt(request)
  }

  hasPendingLogoutElsewhere(device: string): boolean {
    return this.#logouts.some((logout) => logout.device !== device && !logout.knownOn.has(device))
  }

  /** True if a peer has missed the last refresh, and may still take itself for the leader. */
  hasUninformedPeer(device: string): boolean {
    const [facts, sender] = [this.#facts, this.#request?.device ?? device]
    const peers = facts.devices().filter((one) => one !== device && facts.areConnected(device, one))
    return sender !== device && peers.some((peer) => !facts.areConnected(peer, sender))
  }

  /** A holder that is apart and waits for a slow response can't be told from an absent one. */
  seesSilentHolder(device: string): boolean {
    const request = this.#request
    if (request?.failure?.route?.slowMs === undefined || request.isCommitted) return false
    return !this.#facts.areConnected(device, request.device)
  }

  /** After that, only a device without the time still waits, and the judge can't tell how long. */
  get mayEarlierRequestArrive(): boolean {
    return this.#facts.nowMs() < (this.#request?.atMs ?? -Infinity) + FAILED_REQUEST_MS
  }

  /** What the device still has to tell the others. */
  debtsOf(device: string): readonly boolean[] {
    const request = this.#request
    return [
      request?.device === device && (!request.isCommitted || this.#isInDoubt(request)),
      this.#logouts.some((logout) => logout.device === device),
    ]
  }

  /** Empty if the device is owed a token. */
  excusesOf(device: string): readonly Excuse[] {
    const facts = this.#facts
    const excuses: Excuse[] = []
    if (!facts.isMember(device)) excuses.push(EXCUSE.REMOVED)
    else if (this.#loggedOutDevices.has(device)) excuses.push(EXCUSE.LOGGED_OUT)
    if (!facts.hasQuorum(device)) excuses.push(EXCUSE.NO_QUORUM)
    if (this.#isLeftStuck(device)) excuses.push(EXCUSE.STUCK)
    if (this.#hasEnded(device)) excuses.push(EXCUSE.ENDED)
    const newest = this.#judge.newest()
    for (const token of [newest, this.#committing]) {
      const mismatch =
        token === null || this.isLoggedOut(token) ? null : facts.mismatch(device, token)
      if (mismatch !== null && !excuses.includes(mismatch)) excuses.push(mismatch)
    }
    const isLate = newest !== null && this.#lateLogins.has(this.#judge.loginOf(newest))
    if (isLate && !this.#hasExpired(newest)) excuses.push(EXCUSE.NOT_EXPIRED)
    for (const [failure, untilMs] of this.#failures)
      if (
        failure === facts.serverFailure() ||
        facts.nowMs() < untilMs ||
        this.#pausesAgain(device, failure)
      )
        excuses.push(failure)
    return [...excuses, ...this.#byLastRequest(device)]
  }

  #isLeftStuck(device: string): boolean {
    const [request, facts] = [this.#lastSeenInDoubt.get(device), this.#facts]
    if (request == null || facts.nowMs() < request.atMs + STUCK_MS) return false
    return !facts.isMember(device) || !facts.areConnected(device, request.device)
  }

  /** A device that only guesses the server's time can't tell how much of a wait has passed. */
  #waitsRestartAtMs(device: string): number {
    if (!this.#refusedTime.has(device)) return -Infinity
    return Math.max(
      this.#running.get(device) ?? -Infinity,
      this.#firstQuorumAtMs.get(device) ?? -Infinity,
      this.#firstCallAtMs.get(device) ?? -Infinity,
    )
  }

  #pausesAgain(device: string, failure: ServerFailure): boolean {
    // No attempt has met this failure, so no device has got its `Retry-After`.
    if (this.#failures.get(failure) === -Infinity) return false
    const pauseMs = 1_000 * (failure.faults?.outage?.retryAfterSeconds ?? 0)
    return this.#facts.nowMs() < this.#waitsRestartAtMs(device) + pauseMs
  }

  /** The token of a new login, which a leader may apply before any caller has got it. */
  get #committing(): string | null {
    const login = this.#authorized
    return login !== null && this.#facts.nowMs() < login.atMs + COMMIT_MS
      ? login.refreshToken
      : null
  }

  #hasEnded(device: string): boolean {
    const judge = this.#judge
    return (
      judge.isOver() ||
      this.#isLoggingOut ||
      this.#isLeftLoggedOut(device) ||
      this.#withheld.some(([on, first]) => on === device && judge.ageOf(first) !== OTHER)
    )
  }

  /** A peer may tell it that its login is over, but only a quorum brings the next one. */
  #isLeftLoggedOut(device: string): boolean {
    if (this.#facts.hasQuorum(device)) return false
    const login = this.#judge.loginsServed(device).at(-1)
    if (login === undefined) return false
    if (this.#loggedOutLogins.has(login)) return true
    return this.#logouts.some(({ ends, knownOn }) => ends.includes(login) && knownOn.has(device))
  }

  #byLastRequest(device: string): readonly Excuse[] {
    const [request, facts, nowMs] = [this.#request, this.#facts, this.#facts.nowMs()]
    if (request === null) return []
    const { atMs, device: holder, isCommitted, isResend, refreshToken } = request
    if (this.#judge.ageOf(refreshToken) === OTHER || this.isLoggedOut(refreshToken)) return []
    const expiryMs = facts.issuedAtMs(refreshToken) + facts.lifetimeMs
    const isApart = !facts.areConnected(device, holder)
    const stuck = isApart && nowMs >= Math.min(atMs, expiryMs) + STUCK_MS ? [EXCUSE.STUCK] : []
    if (!this.#isInDoubt(request)) {
      const isAway = !isCommitted && isApart && nowMs < this.#actsAtMs(holder, atMs)
      const fromMs = Math.max(atMs, this.#waitsRestartAtMs(device))
      const isHeld = isResend && nowMs < fromMs + FAILED_REQUEST_MS
      return [
        ...(isAway ? [EXCUSE.HOLDER_AWAY, ...stuck] : []),
        ...(isHeld ? [EXCUSE.AFTER_RESEND] : []),
      ]
    }
    const isLost = this.#judge.isResponseLost(refreshToken)
    const lost = isLost ? [EXCUSE.DESTROYED] : []
    const deadMs = Math.max(failedAtMs(request), request.resumedAtMs ?? 0) + FAILED_REQUEST_MS
    const dueMs = Math.max(deadMs, expiryMs, ...this.#failures.values())
    // After a boot, the holder doesn't know how long ago it has sent.
    const marginMs = this.#withoutTime.has(holder) ? FAILED_REQUEST_MS : COMMIT_MS
    // A holder resends only for a caller, and hears of none on a device that is apart.
    const isIdle = facts.isRunning(holder) && this.#withoutCaller.has(holder)
    const actsAtMs = isIdle && isApart ? Infinity : this.#actsAtMs(holder, dueMs)
    const resendMs = actsAtMs + (isLost ? STUCK_MS : marginMs)
    if (nowMs >= resendMs) return lost
    const wait = resendMs === Infinity ? EXCUSE.HOLDER_AWAY : EXCUSE.IN_DOUBT
    return [...lost, wait, ...stuck, ...this.#failures.keys()]
  }

  #isInDoubt(request: Request): boolean {
    const { failure, isResend, refreshToken } = request
    if (failure?.token === "in doubt" || (isResend && hasFailed(request))) return true
    return failure === null && this.#judge.isResponseLost(refreshToken)
  }

  /** By when the device, or its committer, does what is due. Infinity if it may never. */
  #actsAtMs(device: string, dueMs: number): number {
    const quitAtMs = this.#facts.quitAtMs(device)
    if (quitAtMs === null) return Math.max(dueMs, this.#caughtUpAtMs.get(device) ?? Infinity)
    return dueMs < quitAtMs + COMMITTER_MS ? Math.max(dueMs, quitAtMs + COMMIT_MS) : Infinity
  }

  #isCaughtUp(device: string): boolean {
    return this.#facts.nowMs() >= (this.#caughtUpAtMs.get(device) ?? Infinity)
  }
}

const OTHER = "of another login"

/** When the sender gives up on the response, if it stays awake. */
function failedAtMs({ atMs, failure }: Request): number {
  return atMs + (failure?.faults === undefined ? RESPONSE_MS : 0)
}

function hasFailed({ failure }: Request): boolean {
  return failure !== null && failure.token !== "replaced"
}
