/**
 * Keeps the exact delay that a server has asked for in `Retry-After`.
 *
 * The log holds delays of an hour at most, and released programs reject an entry with a longer one.
 * So the entry contains one hour, and its cause contains the real length. Released programs store
 * every cause unchanged, and ask again after an hour.
 */

import { isCauseCode } from "../oauth/cause.ts"
import type { CauseCode } from "../oauth/types.ts"
import type { ClusterState, Report } from "./types.ts"

/** The longest delay that an entry of the log can hold. */
export const LOGGED_PAUSE_MS_MAX = 3_600_000
const MINUTE_MS = 60_000
const FORM = /^later_([a-z0-9]{1,7})_(.+)$/

/** Adds the delay that the server asked for to the cause. */
export function withRetryAfter(cause: CauseCode, askedMs: number): CauseCode {
  const start = `later_${Math.ceil(askedMs / MINUTE_MS).toString(36)}`
  const whole = `${start}_${cause}`
  return isCauseCode(whole) ? whole : `${start}_other`
}

/** Returns the cause as it was before {@link withRetryAfter}. */
export function withoutRetryAfter(cause: CauseCode): CauseCode {
  return FORM.exec(cause)?.[2] ?? cause
}

/** Returns the delay in the cause, in ms. Null if the cause names none. */
export function retryAfterMsFromCause(cause: CauseCode): number | null {
  const minutes = FORM.exec(cause)?.[1]
  return minutes === undefined ? null : Number.parseInt(minutes, 36) * MINUTE_MS
}

/** Returns the report in the form that every release can read. */
export function toCompatibleReport(report: Report): Report {
  if (report.type !== "retry-later" || report.delayMs <= LOGGED_PAUSE_MS_MAX) return report
  const { cause, delayMs, notBeforeMs } = report
  return {
    type: "retry-later",
    cause: retryAfterMsFromCause(cause) === null ? withRetryAfter(cause, delayMs) : cause,
    delayMs: LOGGED_PAUSE_MS_MAX,
    notBeforeMs: notBeforeMs - delayMs + LOGGED_PAUSE_MS_MAX,
  }
}

/** Returns how long the delay really is, in ms. It begins at `notBeforeMs - delayMs`. */
export function fullRetryDelayMs({ cause, delayMs }: NonNullable<ClusterState["retry"]>): number {
  return Math.max(delayMs, retryAfterMsFromCause(cause) ?? 0)
}
