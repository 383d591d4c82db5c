/**
 * After a gateway error, a resend that is due first probes the token endpoint without a token, and
 * waits while the probe gets a gateway error too. So the few early resends aren't spent on a server
 * that is down, and the first of them follows its return within seconds.
 *
 * A probe only postpones a resend, so it has no part in safety. This file decides until when that
 * may happen, and how often the probe is repeated. `member/refresh/send-gate.ts` makes it.
 */

import { type Random, randomBetween } from "../../base/random.ts"
import { retryAfterMs } from "../../oauth/answers/headers.ts"
import { causeOfStatus, isGatewayError } from "../../oauth/answers/http-status.ts"
import type { ProbeResponse } from "../../oauth/types.ts"
import { PROBING_MS } from "../timings.ts"
import type { ClockReadings, RefreshLock } from "../types.ts"
import { AWAITED_PAUSE_MS, RESEND_RETRY_MS } from "./connection-retry.ts"
import { backoffMs } from "./retry-times.ts"
import type { Postponement } from "./types.ts"

/** For the common grace period of 30 s, the probe is repeated often even if no caller waits. */
const URGENT_MS = 30_000
/**
 * A probe without a response by then lets the resend go, in ms. With its default retries, HAProxy
 * takes just over 3 s to respond with a 503.
 */
export const PROBE_TIMEOUT_MS = 5_000
/**
 * The time between a probe's response and the resend, in ms. A rate limit counts the probe too, and
 * nginx's `limit_req` without a burst rejects a second request within its interval, often a second.
 * The same pause follows a request for the server's time, which may be a probe.
 */
export const AFTER_PROBE_MS = 1_100

/** Returns null if the resend goes ahead. */
export function postponementOf(
  response: ProbeResponse | null,
  wallMs: number,
): Postponement | null {
  if (response === null || !isGatewayError(response.status)) return null
  const askedMs = retryAfterMs(response.headers, wallMs) ?? 0
  return { type: "postponed", cause: causeOfStatus(response.status), askedMs }
}

/**
 * Returns when the probes end, on the monotonic clock. A correction of the doubt's date may move it
 * to the machine's start, which must not begin the probes again, so the earlier date counts.
 */
export function probingEndsAt(
  logged: RefreshLock | null,
  corrected: RefreshLock | null,
  at: ClockReadings,
): number {
  if (logged?.doubt == null || corrected?.doubt == null) return -Infinity
  return at.now + Math.min(logged.doubt.sinceMs, corrected.doubt.sinceMs) + PROBING_MS - at.wall
}

/** The pauses between the probes under one refresh lock. Times are on the monotonic clock. */
export class ProbePauses {
  readonly #random: Random
  #startedMs = -Infinity
  #next = { soonMs: -Infinity, otherwiseMs: -Infinity }
  #lateFailures = 0

  constructor(random: Random) {
    this.#random = random
  }

  attemptBegins(at: ClockReadings): void {
    this.#startedMs = at.now
  }

  /** @param endsAtMs see {@link probingEndsAt}. */
  postponed({ askedMs }: Postponement, endsAtMs: number, at: ClockReadings): void {
    const pausedMs = this.#startedMs + randomBetween(this.#random, ...AWAITED_PAUSE_MS)
    const soonMs = Math.max(pausedMs, at.now + askedMs)
    const isUrgent = this.#startedMs < endsAtMs - PROBING_MS + URGENT_MS
    if (!isUrgent) this.#lateFailures += 1
    const backedOffMs = at.now + RESEND_RETRY_MS + backoffMs(this.#lateFailures, this.#random)
    this.#next = { soonMs, otherwiseMs: isUrgent ? soonMs : Math.max(soonMs, backedOffMs) }
  }

  /** When the next attempt may begin. */
  nextMs(endsAtMs: number, isAwaited: boolean): number {
    return Math.min(isAwaited ? this.#next.soonMs : this.#next.otherwiseMs, endsAtMs)
  }
}
