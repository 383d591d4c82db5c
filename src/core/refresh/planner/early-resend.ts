/**
 * Decides when the lock holder resends soon after an error response or a broken connection, without
 * the wait of `resend-rules.ts`.
 *
 * No response to the failed request can bring tokens any more. If a strict server processes that
 * request, now or later, the login is lost whenever the holder resends. But many servers that count
 * as strict have a grace period, and there only an early resend saves the login.
 *
 * An overloaded server may use the token for any request that it fails, so these resends are few,
 * and a probe postpones them while a gateway says that the server is away (`resend-probe.ts`).
 * docs/internals/invariants.md states what they can cost.
 */

import { GATEWAY_TIMEOUT_CAUSE, meaningOfCause } from "../../oauth/answers/http-status.ts"
import { kindOfCode } from "../../oauth/servers/refusals.ts"
import type { CauseCode, ReplayPolicy } from "../../oauth/types.ts"
import { followsServerError } from "../causes.ts"
import { isResent } from "../send-count.ts"
import { REQUEST_LIFE_MS } from "../timings.ts"
import { expiresAtMs, type InDoubtRefresh, type TokenPair } from "../types.ts"
import {
  isLongWindow,
  type LastResort,
  type LockWithGiveUpTime,
  resendFromMs,
  usableWindowMs,
} from "./resend-rules.ts"

/** Whether a device resends early. `expired`: only once the access token has expired. */
export type EarlyResend = "always" | "expired" | "never"

export interface ResendSettings {
  readonly policy: ReplayPolicy
  readonly lastResort: LastResort
  readonly earlyResend: EarlyResend
}

/** The shortest time between a failure and the next request, in ms. */
export const EARLY_PAUSE_MS_MIN = 2_000
/** It leaves a slow quorum ten seconds of the common grace period of 30 s. */
const SECOND_OFFSET_MS = 20_000
/** The times of the early resends after the first failure. */
const OFFSETS_MS: readonly number[] = [EARLY_PAUSE_MS_MIN, SECOND_OFFSET_MS, REQUEST_LIFE_MS]

const INTERRUPTIONS: ReadonlySet<CauseCode> = new Set([
  "ECONNABORTED",
  "ECONNRESET",
  "EPIPE",
  "body_cut",
  "captive_portal",
  "http_408",
])

/**
 * @param declared the policies that this device, or any other, was given for the login's server.
 */
export function earlyResendFor(declared: readonly ReplayPolicy[]): EarlyResend {
  if (declared.some(waitsForLateRequest)) return "never"
  // Without a grace period to catch, a resend can only cut a valid access token short.
  return declared.some(({ type }) => type === "strict") ? "expired" : "always"
}

/** True if a late first request would invalidate the resend's pair, and there is time to wait. */
function waitsForLateRequest(policy: ReplayPolicy): boolean {
  if (policy.type !== "grace") return policy.type === "confirm"
  return policy.answers === "new" && isLongWindow(policy.windowSeconds)
}

/** False after a timeout, a worker's death, a rate limit, a denial, and unusable tokens. */
export function allowsEarlyResend({
  cause,
  sends,
  spent,
}: Pick<InDoubtRefresh, "cause" | "sends" | "spent">): boolean {
  if (INTERRUPTIONS.has(cause) || followsServerError({ cause, spent: false })) return true
  // Proxies may lock an account after a few wrong passwords.
  if (meaningOfCause(cause) === "not-there") return cause !== "http_407"
  // An error code that didn't settle the refresh has come with a 5xx. After a resend, only the
  // rejection of the token would have settled it.
  const kind = kindOfCode(cause)
  return kind === "dead" || (kind !== null && !spent && !isResent(sends))
}

/**
 * Returns a report after which no release resends early. The log has only the cause to say that, so
 * it gets the one of a request that was never answered.
 */
export function withoutEarlyResend<T extends { readonly cause: CauseCode }>(report: T): T {
  return { ...report, cause: "courier_died" }
}

/**
 * Returns when this member resends under its own lock, epoch ms, or null if only the user may
 * decide that. It is never later than {@link resendFromMs}, by which the members of all releases
 * judge whether a holder is overdue.
 */
export function ownResendFromMs(
  settings: ResendSettings,
  lock: LockWithGiveUpTime,
  pair: TokenPair,
  nowMs: number,
): number | null {
  const { earlyResend, lastResort, policy } = settings
  const counted = earlyResend === "never" ? lock : withoutEarlyResends(lock)
  const usualMs = resendFromMs(policy, counted, pair, lastResort, nowMs)
  const earlyMs = earlyResendFromMs(settings, lock, pair, nowMs)
  return earlyMs === null ? usualMs : Math.min(earlyMs, usualMs ?? Infinity)
}

/** Returns when the next early resend is due, epoch ms. Null if there is none. */
export function earlyResendFromMs(
  { earlyResend, lastResort, policy }: ResendSettings,
  lock: LockWithGiveUpTime,
  pair: TokenPair,
  nowMs: number,
): number | null {
  const { doubt } = lock
  if (doubt === null || earlyResend === "never" || !gainsFromEarlyResend(policy, doubt)) return null
  const scheduledMs = nextScheduledMs(doubt, lock.givenUpMs)
  if (scheduledMs === null) return null
  const fromMs = earlyResend === "expired" ? Math.max(scheduledMs, expiresAtMs(pair)) : scheduledMs
  if (lastResort === "resend" || (lastResort !== "ask" && lastResort(lock))) return fromMs
  // The user wants to be asked, unless the server is known to accept the request.
  if (policy.type !== "grace" || doubt.sentAtMs === null) return null
  const untilMs = doubt.sentAtMs + usableWindowMs(policy.windowSeconds)
  return Math.max(fromMs, nowMs) < untilMs ? fromMs : null
}

/** A grace period with new tokens keeps its own first resend, which lets a late request arrive. */
function gainsFromEarlyResend(policy: ReplayPolicy, { sends }: InDoubtRefresh): boolean {
  if (policy.type !== "grace") return policy.type === "strict"
  return policy.answers === "same" || isResent(sends)
}

/** The times that have passed before the newest failure are skipped, so that there is no burst. */
function nextScheduledMs(doubt: InDoubtRefresh, givenUpMs: number | undefined): number | null {
  const { askedMs = 0, cause, sends, sinceMs } = doubt
  if (sends === "unknown" || !allowsEarlyResend(doubt)) return null
  const failedMs = isResent(sends) ? (givenUpMs ?? sinceMs) : sinceMs
  // Behind a gateway that times out, the server probably processes every request.
  const skippedMs = cause === GATEWAY_TIMEOUT_CAUSE ? SECOND_OFFSET_MS : null
  const offsetMs = OFFSETS_MS.slice(sends - 1).find(
    (ms) => ms !== skippedMs && sinceMs + ms > failedMs,
  )
  if (offsetMs === undefined) return null
  return Math.max(sinceMs + offsetMs, failedMs + Math.max(EARLY_PAUSE_MS_MIN, askedMs))
}

/** All early resends count as one, so that they don't lengthen the backoff after a sleep. */
function withoutEarlyResends(lock: LockWithGiveUpTime): LockWithGiveUpTime {
  const { doubt } = lock
  if (doubt === null || doubt.sends === "unknown" || !isResent(doubt.sends)) return lock
  return { ...lock, doubt: { ...doubt, sends: Math.max(2, doubt.sends - OFFSETS_MS.length + 1) } }
}
