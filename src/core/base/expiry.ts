/**
 * Decides how long a token is valid, and dates its expiry. Callers get a date, and compare it with
 * the wall clock. Every date that leaves quorate comes from here, so it stays right when the wall
 * clock is set.
 */

import { CLOCK_JUMP_THRESHOLD_MS, type Clocks } from "./wall-jumps.ts"

export interface Expiry {
  /** By the wall clock as it was when the token was last dated. */
  readonly expiresAtMs: number
  readonly endsAtUptimeMs: number
}

/**
 * Returns how long a token is still valid, in ms. Two clocks are asked, and the shorter time
 * counts.
 *
 * One clock isn't enough. The uptime stands still while a virtual machine is paused, and starts at
 * 0 when a machine restarts. When the wall clock is set back by four hours, a token that expired
 * three hours ago would seem valid again. If the result is too low, the member dates the token
 * again, or refreshes it.
 */
export function remainingLifetimeMs(token: Expiry, clock: Clocks): number {
  const byWall = token.expiresAtMs - clock.wallMs()
  const byUptime = token.endsAtUptimeMs - clock.uptimeMs()
  return byUptime - byWall > CLOCK_JUMP_THRESHOLD_MS ? byWall : byUptime
}

/** Returns when the token expires, in ms since 1970, by the wall clock as it is now. */
export function expiryDateMs(token: Expiry, clock: Clocks): number {
  return Math.min(token.expiresAtMs, dateByUptimeMs(token, clock))
}

/** Returns the date of the expiry if the uptime is right. The clocks' resolution doesn't move it. */
export function dateByUptimeMs({ endsAtUptimeMs, expiresAtMs }: Expiry, clock: Clocks): number {
  const currentMs = clock.wallMs() + endsAtUptimeMs - clock.uptimeMs()
  const isMoved = Math.abs(currentMs - expiresAtMs) > CLOCK_JUMP_THRESHOLD_MS
  return isMoved ? Math.round(currentMs) : expiresAtMs
}
