/**
 * Judges what the user sees, in both directions. It continues the rules of `call-judge.ts`, and
 * uses no code of the product either.
 *
 * 7. While nothing is wrong, the status asks for nothing, and is silent unless a caller has waited
 *    for seconds. A transient problem begins silently, too, and again after a sleep. After 10 s of
 *    a wait there is a banner, and after 15 s it names a true cause and what to do. What its text
 *    advises, a button offers, with its risk. It reports an ended login, and agrees with the calls.
 * 8. Its predictions come true, and an action that it offers ends the wait. One without a warning
 *    never costs a login that worked. `offers.ts` puts these to the test.
 */

import type { CallJudge, Period } from "./call-judge.ts"
import { AFTER_RESEND, type Excuse, LOGGED_OUT, namesOf, PROMPT_MS } from "./excuses.ts"
import { overdue, presentation, progress } from "./grades.ts"
import type { Facts } from "./obstacles.ts"

/** A wait is silent for at least this long, and asks for nothing for at least that long. */
const SILENT_MS = 4_000
const PATIENT_MS = 10_000
/** The event for a change has come by then. */
export const EVENT_MS = 1_000
/** Other devices may be called lost only after this time. */
const LONG_WAIT_MS = 29_000
/** The causes against which the user can do nothing. */
const ONLY_TIME_HELPS = /^(http_(409|429|503|521)|slow_down|earlier_request|refused_early_.*)$/
const UNDER_WAY = /^(token_pending|slow_answer)$/
/** A text with a gap. */
const UNFINISHED = /[{}]|\b(undefined|null|NaN)\b| [ ,.]/
/** The words with which a text advises an action on this device, and the buttons for it. */
const ADVISED: readonly (readonly [words: RegExp, buttons: RegExp])[] = [
  // A warning names the login as what the action may cost.
  [/(?<!and you have to )\blog in( again)?[.,]/i, /login/],
  [/\blog in on this device/i, /standby-login/],
  [/\btake over\b/i, /take-over/],
  [/\binvite it again/i, /join/],
]
/** The rejections after which `ensureLogin` prompts, because a new login may get past them. */
const SUGGEST_LOGIN = ["invalid_scope", "invalid_dpop_proof", "refused_place_", "refused_unclear_"]
const RISKY = /^(standby-login|take-over|remove|recover)$/

/** What an application shows if it follows the `status` events. Times are simulated times. */
export interface Banner {
  readonly stage: string
  readonly cause: string | null
  readonly text: string
  readonly isSilent: boolean
  readonly explains: boolean
  /** True if it tells the user to do something, in words or with a button. */
  readonly asks: boolean
  /** The types of its actions. */
  readonly offers: readonly string[]
  /** Those that come with a warning. */
  readonly warnsOf: readonly string[]
  readonly nextAttemptAtMs: number | null
}

export class StatusJudge {
  readonly #calls: CallJudge
  readonly #facts: Facts
  /** When each device last began to need its cluster: at a start, a wake or a call. */
  readonly #busySinceMs = new Map<string, number>()
  /** Since when each device hasn't been ready. A further call doesn't start that wait again. */
  readonly #unreadySinceMs = new Map<string, number>()
  readonly #wokeAtMs = new Map<string, number>()
  readonly #predictions = new WeakMap<Period, { readonly atMs: number; readonly forMs: number }>()

  constructor(calls: CallJudge, facts: Facts) {
    this.#calls = calls
    this.#facts = facts
  }

  busy(device: string): void {
    this.#busySinceMs.set(device, this.#facts.nowMs())
  }

  woke(device: string): void {
    this.busy(device)
    this.#wokeAtMs.set(device, this.#facts.nowMs())
  }

  /** Called with each new banner, and after each step. */
  shown(device: string, banner: Banner): string | null {
    const isLoggedOut = this.#calls.excuses(device).includes(LOGGED_OUT)
    const { excuses } = this.#calls.historyOf(device)
    const busyMs = this.#facts.nowMs() - (this.#busySinceMs.get(device) ?? -Infinity)
    const waitedMs = Math.max(busyMs, this.#unreadyMs(device, banner))
    const flaw = flawOf(banner)
    if (flaw !== null) return `rule 7: ${device} shows ${flaw}`
    if (isLoggedOut && banner.cause !== "logged_out")
      return wrong(device, banner, "after its logout")
    if (banner.stage === "relogin") {
      if (banner.isSilent || banner.offers.length === 0)
        return wrong(device, banner, "with no action")
      const isTrue = [...excuses].some(({ causes }) => causes.test(banner.cause ?? ""))
      return isTrue ? null : wrong(device, banner, `while ${namesOf(excuses)}`)
    }
    if (excuses.size > 0) return null
    const mayShow = waitedMs >= SILENT_MS && busyMs <= PROMPT_MS
    if (!banner.asks && (banner.isSilent || mayShow)) return null
    return wrong(device, banner, "while nothing is wrong")
  }

  /** Zero if the banner that began the wait is too old to belong to it. */
  #unreadyMs(device: string, { stage }: Banner): number {
    const nowMs = this.#facts.nowMs()
    const sinceMs = this.#unreadySinceMs.get(device) ?? -Infinity
    const goesOn = nowMs - sinceMs <= PROMPT_MS
    if (stage === "ready") this.#unreadySinceMs.delete(device)
    else if (!goesOn) this.#unreadySinceMs.set(device, nowMs)
    return goesOn ? nowMs - sinceMs : 0
  }

  /**
   * Called each second while a caller waits.
   *
   * @param isNew true if nothing was wrong before this call.
   */
  waiting(call: Period, banner: Banner, isNew: boolean): string | null {
    const { device, excusedAtMs, startMs } = call
    const [excuses, nowMs] = [[...call.excuses], this.#facts.nowMs()]
    const waitedMs = Math.round(nowMs - startMs)
    const when = `${waitedMs} ms into a wait, while ${namesOf(excuses)}`
    const isEarly =
      (waitedMs < SILENT_MS && !banner.isSilent) ||
      (waitedMs < PATIENT_MS && banner.asks) ||
      (waitedMs < LONG_WAIT_MS && banner.offers.includes("recover"))
    // What a device knew for certain before its sleep, it says until an attempt shows otherwise.
    const wasTransient = [...this.#calls.historyOf(device).excuses].every((one) => one.isTransient)
    const hasBegun = isNew || (wasTransient && this.#wokeAtMs.get(device) === startMs)
    if (hasBegun && isEarly && excuses.every(({ isTransient }) => isTransient))
      return wrong(device, banner, `only ${when}`)
    if (waitedMs < PATIENT_MS || excusedAtMs < nowMs) return null
    if (waitedMs < PROMPT_MS) return banner.isSilent ? wrong(device, banner, when) : null
    // Once nothing blocks the refresh any more, it is true that the token is on its way.
    const { mayEarlierRequestArrive } = this.#calls.obstacles
    const isBlocked = this.#calls
      .excuses(device)
      .filter((excuse) => excuse !== AFTER_RESEND || mayEarlierRequestArrive)
      .some((excuse) => "TIMEOUT" in excuse.getToken && excuse !== this.#unknownFailure(call))
    if (!isBlocked && !banner.isSilent && UNDER_WAY.test(banner.cause ?? "")) return null
    const isTrue = this.#isTrue(device, banner, excuses)
    if (banner.isSilent || !banner.explains || !isTrue) return wrong(device, banner, when)
    const needsAction = !ONLY_TIME_HELPS.test(banner.cause ?? "")
    return banner.asks || !needsAction ? null : wrong(device, banner, `with no action ${when}`)
  }

  #isTrue(device: string, { cause }: Banner, excuses: readonly Excuse[]): boolean {
    if (cause === "holder_away" && this.#calls.obstacles.seesSilentHolder(device)) return true
    const isExcused = excuses.some(({ causes }) => causes.test(cause ?? ""))
    return isExcused || this.#calls.obstacles.isResendCause(cause)
  }

  /** The server's failure, if another obstacle has delayed the attempt that reveals it. */
  #unknownFailure({ attemptAtMs = Infinity, excuses }: Period): Excuse | null {
    const isUnknown = excuses.size > 1 && this.#facts.nowMs() < attemptAtMs + SILENT_MS
    return isUnknown ? this.#facts.serverFailure() : null
  }

  /** Rule 8. Called each second while a caller waits, with the time of the last attempt. */
  predicts(call: Period, { cause, nextAttemptAtMs }: Banner, attemptAtMs: number): string | null {
    const { device, excuses, startMs } = call
    const nowMs = this.#facts.nowMs()
    const made = this.#predictions.get(call)
    // Without a quorum or a connection, an attempt can't be seen from outside.
    if ([...excuses].some(({ isTransient }) => isTransient)) return null
    // A device can't know when another one will resend.
    if (this.#calls.obstacles.isResentElsewhere(device)) return null
    if (made === undefined) {
      // The banner may still predict the attempt that has just begun.
      if (nowMs < attemptAtMs + EVENT_MS) return null
      // At first, the status may still be that from before the call. In an election, its time is
      // that of the next round.
      if (nextAttemptAtMs !== null && cause !== "no_quorum" && nowMs >= startMs + PATIENT_MS)
        this.#predictions.set(call, { atMs: nowMs, forMs: nextAttemptAtMs })
      return null
    }
    const hasCome = attemptAtMs > made.atMs
    if (hasCome) this.#predictions.delete(call)
    // Each device has its own backoff, so another one may come first.
    if (hasCome && this.#calls.obstacles.wasSentElsewhere(device, made.atMs)) return null
    const errorMs = Math.round(hasCome ? attemptAtMs - made.forMs : Math.max(nowMs - made.forMs, 0))
    if (Math.abs(errorMs) <= PROMPT_MS) return null
    return overdue(
      Math.abs(errorMs) - PROMPT_MS,
      `rule 8: the next attempt of ${device} is ${errorMs} ms from its predicted time`,
    )
  }

  /** Called a moment after a call has failed. */
  failed(device: string, banner: Banner, code: string): string | null {
    const needsUser = code === "LOGIN_REQUIRED" || code === "NOT_A_MEMBER"
    const isTold = needsUser ? banner.stage === "relogin" : code !== "CLIENT_REFUSED" || banner.asks
    const { excuses } = this.#calls.historyOf(device)
    const cause = banner.cause ?? ""
    const isTrue = UNDER_WAY.test(cause) || this.#isTrue(device, banner, [...excuses])
    return isTold && (isTrue || !banner.asks)
      ? null
      : wrong(device, banner, `after a call has failed with ${code}`)
  }

  /** Called a moment after a caller has got a token that works. */
  served(device: string, banner: Banner): string | null {
    if (banner.isSilent || this.#calls.excuses(device).length > 0) return null
    return wrong(device, banner, "although its token works")
  }

  /** `ensureLogin` opens the login page. */
  asksForLogin(device: string): string | null {
    const excuses = this.#calls.excuses(device)
    if (excuses.some(({ getToken }) => "LOGIN_REQUIRED" in getToken)) return null
    if (excuses.some(({ causes }) => SUGGEST_LOGIN.some((one) => causes.test(one)))) return null
    return progress(`rule 7: ${device} asks for a login, while ${namesOf(excuses)}`)
  }
}

/** What is wrong with the banner in any situation, or null. */
export function flawOf({ offers, text, warnsOf }: Banner): string | null {
  if (UNFINISHED.test(text)) return `"${text}"`
  if (ADVISED.some(([words, buttons]) => words.test(text) && !buttons.test(offers.join())))
    return `"${text}" without its button`
  const risky = offers.find((type) => RISKY.test(type) && !warnsOf.includes(type))
  return risky === undefined ? null : `${risky} without a warning`
}

/** The caller looks again each second, and raises the grade if the banner stays wrong. */
function wrong(device: string, { asks, cause, isSilent, stage }: Banner, when: string): string {
  const form = asks ? "a request" : isSilent ? "nothing" : "a banner"
  return presentation(`rule 7: ${device} shows ${form} (${stage}, ${cause}) ${when}`)
}
