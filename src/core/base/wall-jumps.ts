/**
 * Detects forward jumps of the wall clock. The uptime of a virtual machine stands still while the
 * machine is paused, and only the correction of its wall clock shows the time that has passed. A
 * user who sets the clock looks the same. So a jump counts as time for whatever expires, and never
 * for a wait that protects the login.
 */

export interface Clocks {
  wallMs(): number
  uptimeMs(): number
}

/** If the wall clock moved against the uptime by less than this, in ms, it wasn't set. */
export const CLOCK_JUMP_THRESHOLD_MS = 1_500

/** Returns a function that returns the sum of the forward jumps since this call, in ms. */
export function forwardJumps(clock: Clocks): () => number {
  let seenMs = clock.wallMs() - clock.uptimeMs()
  let sumMs = 0
  return () => {
    const movedMs = clock.wallMs() - clock.uptimeMs() - seenMs
    if (Math.abs(movedMs) < CLOCK_JUMP_THRESHOLD_MS) return sumMs
    seenMs += movedMs
    return (sumMs += Math.max(movedMs, 0))
  }
}

/** Returns a clock that starts at the uptime, and also advances with each forward jump. */
export function uptimeWithJumps(clock: Clocks): () => number {
  const jumpedMs = forwardJumps(clock)
  return () => clock.uptimeMs() + jumpedMs()
}
