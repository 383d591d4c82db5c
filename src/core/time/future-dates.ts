/**
 * Remembers when this member first saw tokens that are dated in its future. Such a date comes from
 * a member whose clock was ahead. A token can't have been issued after it was seen, so its lifetime
 * counts from then. Otherwise it would be served for hours after it has expired.
 */

export interface FutureDate {
  readonly issuedAtMs: number
  /** When the token was first seen, by this member's idea of the server's time. */
  readonly seenAtMs: number
  /**
   * True if the machine hasn't restarted since. A correction of the time then applies to it too.
   */
  readonly isOfThisBoot: boolean
}

/** A member that starts opens the last few pairs of its log again. */
const DATES_MAX = 8

/** Replaces an earlier record of the same pair. */
export function withDate(dates: readonly FutureDate[], date: FutureDate): readonly FutureDate[] {
  return [...dates.filter((one) => one.issuedAtMs !== date.issuedAtMs), date].slice(-DATES_MAX)
}

/** Applies a correction of the time. */
export function applyClockCorrection(
  dates: readonly FutureDate[],
  byMs: number,
): readonly FutureDate[] {
  if (!dates.some(({ isOfThisBoot }) => isOfThisBoot)) return dates
  return dates.map((one) => (one.isOfThisBoot ? { ...one, seenAtMs: one.seenAtMs + byMs } : one))
}

/**
 * @param byMs how much the restart has changed the distance between the time and the wall clock.
 */
export function adjustDatesAfterReboot(
  dates: readonly FutureDate[],
  byMs: number,
): readonly FutureDate[] {
  return dates.map((one) => ({ ...one, seenAtMs: one.seenAtMs + byMs, isOfThisBoot: false }))
}

/** Leaves out whatever can't be read. */
export function readDates(stored: unknown): readonly FutureDate[] {
  const isDate = (one: Partial<FutureDate> | null): one is FutureDate =>
    Number.isFinite(one?.issuedAtMs) && Number.isFinite(one?.seenAtMs)
  return Array.isArray(stored) ? stored.filter(isDate).slice(-DATES_MAX) : []
}
