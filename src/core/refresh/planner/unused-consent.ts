/**
 * The user's consent to a takeover covers one request that the server may process. If an attempt
 * has certainly not used the token, because the server was busy or unreachable, the consent is kept
 * for another attempt after a backoff.
 */

import type { Random } from "../../base/random.ts"
import { type ClockReadings, NO_LOCK, type LockNumber } from "../types.ts"
import { HOUR_MS } from "./refusals.ts"
import { backoffMs } from "./retry-times.ts"

/** The user judged the risk at one moment, so the consent expires. */
const UNREACHABLE_MS = 120_000
const SERVER_BUSY_MS = HOUR_MS

interface Consent {
  /** By the server's time, which goes on during a sleep. */
  readonly givenMs: number
  validForMs: number
  failures: number
  phase:
    | { readonly type: "given" }
    | { readonly type: "in-use"; readonly lock: LockNumber }
    | { readonly type: "kept"; readonly lock: LockNumber; readonly retryAtMs: number }
}

export class PendingTakeoverConsent {
  readonly #random: Random
  #consent: Consent | null = null

  constructor(random: Random) {
    this.#random = random
  }

  /** True if the last attempt was made without the refresh lock. */
  get wasLocal(): boolean {
    return this.#consent?.phase.type === "kept" && this.#consent.phase.lock === NO_LOCK
  }

  given(at: ClockReadings): void {
    const phase = { type: "given" } as const
    this.#consent = { givenMs: at.wall, validForMs: UNREACHABLE_MS, failures: 0, phase }
  }

  withdraw(): void {
    this.#consent = null
  }

  /** An attempt without the consent cancels it, because that attempt may use the token. */
  attemptBegins(lock: LockNumber, hasConsent: boolean): void {
    if (!hasConsent) this.withdraw()
    else if (this.#consent !== null) this.#consent.phase = { type: "in-use", lock }
  }

  /**
   * The attempt has not used the token.
   *
   * @param retryAfterMs the delay that the server asked for. Null if it didn't respond.
   */
  notProcessed(retryAfterMs: number | null, at: ClockReadings): void {
    const consent = this.#consent
    if (consent?.phase.type !== "in-use") return
    consent.failures += 1
    if (retryAfterMs !== null) consent.validForMs = SERVER_BUSY_MS
    const delayMs = Math.max(retryAfterMs ?? 0, backoffMs(consent.failures, this.#random))
    consent.phase = { type: "kept", lock: consent.phase.lock, retryAtMs: at.now + delayMs }
  }

  /** The attempt may have used the token. */
  processed(): void {
    if (this.#consent?.phase.type === "in-use") this.withdraw()
  }

  /**
   * When the consent applies again, on the monotonic clock. Null if none is kept. A new refresh
   * lock needs no delay, because the log grants it only after the backoff.
   */
  retryAtMs(ownLock: LockNumber | null, at: ClockReadings): number | null {
    const consent = this.#consent
    if (consent?.phase.type !== "kept") return null
    const { retryAtMs, lock } = consent.phase
    const delayMs = ownLock === null || ownLock === lock ? Math.max(retryAtMs - at.now, 0) : 0
    return at.wall + delayMs <= consent.givenMs + consent.validForMs ? at.now + delayMs : null
  }
}
