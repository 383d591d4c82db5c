/**
 * Dates the expiry of a token. Only the uptime clock decides how long a token is valid, but callers
 * get a date, and compare it with the wall clock. Every date that leaves quorate comes from here,
 * so it stays right when the wall clock is set.
 */

export interface Expiry {
  /** By the wall clock as it was when the token arrived. */
  readonly expiresAtMs: number
  readonly endsAtUptimeMs: number
}

interface Clocks {
  wallMs(): number
  uptimeMs(): number
}

/** A smaller difference, in ms, comes from the clocks' resolution, and must not change the date. */
const TOLERANCE_MS = 1_500

/** Returns when the token expires, in ms since 1970, by the wall clock as it is now. */
export function expiryDateMs({ endsAtUptimeMs, expiresAtMs }: Expiry, clock: Clocks): number {
  const currentMs = clock.wallMs() + endsAtUptimeMs - clock.uptimeMs()
  return Math.abs(currentMs - expiresAtMs) > TOLERANCE_MS ? Math.round(currentMs) : expiresAtMs
}
