/**
 * Judges what an application gets from its calls, while the faults last. Like `judge.ts`, whose
 * rules it continues, it uses no code of the product. The story makes one call at a time.
 *
 * 4. A running device that reaches a quorum and the server gets a working token within a minute,
 *    and on the way no token that was replaced before it asked.
 * 5. A command's success is true. A login works. A logout is committed once its device has a
 *    quorum, and no device refreshes that login afterwards. A confirmed revocation named the newest
 *    token. A removed device gets no later token. (A `safe` takeover excuses nothing in rule 1.)
 * 6. The status isn't silent once a caller has waited for 15 s. Neither it nor `ensureLogin` asks
 *    for a login on a device that is owed a token.
 * 7. Advice without a warning never costs a login that worked.
 */

import type { Judge } from "../story/judge.ts"

const PROGRESS_MS = 60_000
export const SILENT_MS = 15_000
/** How long a device with a quorum may take to commit a logout or the result of a refresh. */
const COMMIT_MS = 25_000
/** The same if its quorum has returned while it ran. It may be in a backoff of five minutes. */
const COMMIT_AFTER_OUTAGE_MS = 360_000
/**
 * After a failed request, the holder may wait until the access token has expired, and this long.
 */
const RESEND_MS = 600_000
/** After a resend, the next refresh waits until the failed request can't arrive any more. */
const FAILED_REQUEST_MS = 150_000

/** The only reasons for which a running device with a quorum may get no token. */
export type Excuse =
  | "the lock holder is off or cut off"
  | "the server failed"
  | "a response was destroyed"
  | "the login has ended"

/** What the story knows, because it has arranged it. */
export interface Facts {
  readonly devices: readonly string[]
  readonly lifetimeMs: number
  nowMs(): number
  isRunning(device: string): boolean
  /** True if the device runs, is a member, and certainly reaches a majority of the voters. */
  hasQuorum(device: string): boolean
  areConnected(device: string, other: string): boolean
}

/** Something that only its device knows, until that has had a quorum for long enough. */
interface Uncommitted {
  readonly device: string
  readonly atMs: number
}

interface Request extends Uncommitted {
  /**
   * The newest refresh token after the request. It is the one that was sent if the request failed.
   */
  readonly newest: string
  readonly hasFailed: boolean
  readonly isResend: boolean
}

interface Logout extends Uncommitted {
  /** The logins that it certainly ends. It may end those that its device had missed, too. */
  readonly ends: readonly object[]
}

export class CallJudge {
  readonly #judge: Judge
  readonly #facts: Facts
  /** For each device with a quorum, by when it has committed what it knew before it had one. */
  readonly #caughtUpAtMs = new Map<string, number>()
  readonly #running = new Set<string>()
  readonly #sent = new Set<string>()
  #request: Request | null = null
  /** The last refresh token that was issued for a resend. */
  #resent: string | null = null
  #logouts: readonly Logout[] = []
  readonly #loggedOut = new Set<object>()
  /** The logins that a device can't tell from those before its logout, by their refresh token. */
  readonly #withheld: (readonly [device: string, refreshToken: string])[] = []
  /** For each removed device, the refresh tokens that were issued before its removal. */
  readonly #removed = new Map<string, ReadonlySet<string>>()
  readonly #revoked = new Set<string>()

  constructor(judge: Judge, facts: Facts) {
    this.#judge = judge
    this.#facts = facts
  }

  /** Call this before and after each change of the facts. */
  update(): void {
    const facts = this.#facts
    for (const device of facts.devices) {
      const waitMs = this.#running.has(device) ? COMMIT_AFTER_OUTAGE_MS : COMMIT_MS
      if (!facts.hasQuorum(device)) this.#caughtUpAtMs.delete(device)
      else if (!this.#caughtUpAtMs.has(device))
        this.#caughtUpAtMs.set(device, facts.nowMs() + waitMs)
      if (facts.isRunning(device)) this.#running.add(device)
      else this.#running.delete(device)
    }
    const [request, nowMs] = [this.#request, facts.nowMs()]
    if (request?.hasFailed === false && nowMs >= this.#committedAtMs(request)) this.#request = null
    for (const logout of this.#logouts)
      if (nowMs >= this.#committedAtMs(logout)) this.#committed(logout)
  }

  #committedAtMs({ atMs, device }: Uncommitted): number {
    return Math.max(atMs + COMMIT_MS, this.#caughtUpAtMs.get(device) ?? Infinity)
  }

  #committed(logout: Logout): void {
    for (const login of logout.ends) this.#loggedOut.add(login)
    this.#logouts = this.#logouts.filter((other) => other !== logout)
  }

  // -- what the server sees ---------------------------------------------------------------------

  /** Rule 5. A refresh worker may repeat a request that began before the logout. */
  requested(device: string, refreshToken: string): string | null {
    this.update()
    const [atMs, isResend] = [this.#facts.nowMs(), this.#sent.has(refreshToken)]
    this.#sent.add(refreshToken)
    this.#request = { device, atMs, newest: refreshToken, hasFailed: true, isResend }
    if (isResend || !this.#loggedOut.has(this.#judge.loginOf(refreshToken))) return null
    return `rule 5: ${device} refreshes a login whose logout has had a quorum`
  }

  /** The server has issued `newest` for the last request, or has permanently rejected it. */
  answered(newest: string): void {
    if (this.#request?.isResend === true) this.#resent = newest
    this.#request &&= { ...this.#request, newest, hasFailed: false }
  }

  revocationReceived(refreshToken: string): void {
    this.#revoked.add(refreshToken)
  }

  // -- tokens -----------------------------------------------------------------------------------

  /** Returns why the device isn't owed a token now, or null if it is. */
  excuse(device: string): Excuse | "no quorum" | null {
    this.update()
    if (!this.#facts.hasQuorum(device)) return "no quorum"
    const working = this.#judge.working()
    if (working === null)
      return this.#judge.isOver() ? "the login has ended" : "a response was destroyed"
    const login = this.#judge.loginOf(working)
    if (this.#withheld.some(([on, first]) => on === device && this.#judge.loginOf(first) === login))
      return "the login has ended"
    if (this.#request?.newest !== working) return null
    const { atMs, device: holder, hasFailed } = this.#request
    if (!this.#facts.areConnected(device, holder)) return "the lock holder is off or cut off"
    const fromMs = Math.max(atMs + this.#facts.lifetimeMs, this.#caughtUpAtMs.get(holder) ?? 0)
    return hasFailed && this.#facts.nowMs() < fromMs + RESEND_MS ? "the server failed" : null
  }

  /** How long a device that is owed a token may take to get it. */
  progressMs(): number {
    return PROGRESS_MS + (this.#resent === this.#judge.working() ? FAILED_REQUEST_MS : 0)
  }

  /**
   * Rules 4 and 5. Call the result with the refresh token that was issued with the caller's access
   * token. A cached token may be old, because an idle device sends nothing.
   */
  tokenRequested(device: string): (refreshToken: string, isCached: boolean) => string | null {
    const [issued, working] = [this.#judge.issued(), this.#judge.working()]
    const isOwed = this.excuse(device) === null
    return (refreshToken, isCached) => {
      if (this.#removed.get(device)?.has(refreshToken) === false)
        return `rule 5: ${device} gets the token of ${refreshToken}, issued after its removal`
      // A login whose command has failed may still be committed.
      const isReplaced = refreshToken !== working && refreshToken !== this.#judge.working()
      if (!isOwed || isCached || !issued.has(refreshToken) || !isReplaced) return null
      return `rule 4: ${device} gets the token of ${refreshToken}, which ${working} had replaced`
    }
  }

  /** Rule 6. A caller has waited for {@link SILENT_MS}. */
  stillWaits(device: string, isSilent: boolean): string | null {
    return isSilent ? `rule 6: the status of ${device} is silent while a caller waits` : null
  }

  /** Rules 4 and 6. A device that was owed a token has asked for {@link progressMs}. */
  gaveUp(device: string, error: string): string {
    const rule = error === "LOGIN_REQUIRED" ? 6 : 4
    return `rule ${rule}: ${device} gets ${error}, although ${this.#judge.working()} works`
  }

  /** Rule 6. The status after a call, or `ensureLogin`, asks for a login. */
  asksForLogin(device: string): string | null {
    if (this.excuse(device) !== null) return null
    return `rule 6: ${device} asks for a login, although ${this.#judge.working()} works`
  }

  // -- commands ---------------------------------------------------------------------------------

  /** The user has authorized a login, and the server has issued this token. */
  authorized(device: string, refreshToken: string): void {
    this.update()
    for (const logout of this.#logouts)
      if (logout.device !== device) this.#withheld.push([logout.device, refreshToken])
  }

  /**
   * Rule 5. `outcome` is the refresh token of the login that the command returned, or its error.
   */
  loginEnded(device: string, authorized: string | null, outcome: string): string | null {
    if (outcome !== authorized) {
      if (!this.#facts.hasQuorum(device)) return null
      return `rule 5: a login on ${device}, which has a quorum, ends with ${outcome}`
    }
    for (const logout of this.#logouts) if (logout.device === device) this.#committed(logout)
    if (this.#judge.working() === authorized) return null
    return `rule 5: the login on ${device} has succeeded, but ${authorized} isn't in use`
  }

  /** Rule 5. Call the result if the command succeeds, with true if it confirms a revocation. */
  logoutRequested(device: string): (isRevoked: boolean) => string | null {
    // Without a quorum, or while another device has the newest token, it can only name its own.
    const newest = this.excuse(device) === null ? this.#judge.working() : null
    const isCurrent = this.#facts.nowMs() >= (this.#caughtUpAtMs.get(device) ?? Infinity)
    const ends = this.#judge.loginsServed(isCurrent ? undefined : device)
    return (isRevoked) => {
      this.#logouts = [...this.#logouts, { device, atMs: this.#facts.nowMs(), ends }]
      if (!isRevoked || newest === null || this.#revoked.has(newest)) return null
      return `rule 5: ${device} confirms a revocation, but the server wasn't told ${newest}`
    }
  }

  /** A removal has succeeded, or the device has left. */
  removed(device: string): void {
    this.#removed.set(device, this.#judge.issued())
  }

  /** Rule 7. Call the result when the user has done what the status of the device says. */
  adviceTaken(device: string): () => string | null {
    const before = this.#judge.working()
    return () => {
      if (before === null || this.#judge.working() !== null) return null
      return `rule 7: the advice on ${device} has cost the login, although ${before} worked`
    }
  }

  /** What the judge still expects of the device. Devices with the same value are judged alike. */
  expectationsOf(device: string): readonly unknown[] {
    const excuse = this.excuse(device)
    const isHolder = this.#request?.device === device
    return [
      excuse,
      isHolder ? this.#request?.hasFailed : null,
      this.#logouts.some((logout) => logout.device === device),
    ]
  }
}
