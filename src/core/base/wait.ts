/**
 * Waits by a clock. Callers with an abort signal use `raceWithAbort` of `io/machine/keep-alive.ts`.
 */

import { type Clocks, uptimeWithJumps } from "./wall-jumps.ts"

/** The longest delay that a timer of Node or of a browser takes, in ms: 24.8 days. */
export const TIMER_MS_MAX: number = 2 ** 31 - 1

/** The part of `Clock` in `core/ports` that waits. */
interface Timer {
  nowMs(): number
  timer(atMs: number, fire: () => void): () => void
}

/**
 * Timers that must notice a sleep fire in steps of this, in ms. A single timer for the next hour
 * would fire an hour after a sleep, when the token has long expired. The steps cost twelve wake-ups
 * a minute while there are timers, and none without.
 */
const SLEEP_STEP_MS = 5_000

/** All such timers share the same moments, so that the process wakes once for all of them. */
export function nextSleepCheckMs(nowMs: number): number {
  return (Math.floor(nowMs / SLEEP_STEP_MS) + 1) * SLEEP_STEP_MS
}

/**
 * Returns timers for which a sleep of the machine counts, as it does for the lifetime of a token.
 * Node's own timers stand still during a sleep on Linux, and while a virtual machine is paused.
 */
export function countingSleep(clock: Timer & Clocks): Timer {
  const countedMs = uptimeWithJumps(clock)
  return {
    nowMs: countedMs,
    timer(atMs, fire) {
      const step = (): (() => void) => {
        const nowMs = clock.nowMs()
        const endMs = nowMs + Math.max(atMs - countedMs(), 1)
        return clock.timer(Math.min(endMs, nextSleepCheckMs(nowMs + 1)), () => {
          if (countedMs() >= atMs) fire()
          else cancel = step()
        })
      }
      let cancel = step()
      return () => cancel()
    },
  }
}

export function pause(clock: Timer, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.timer(clock.nowMs() + ms, resolve))
}

/** Returns the result of `work`, or null if it takes longer than `ms`. */
export async function withTimeoutOrNull<T>(
  clock: Timer,
  ms: number,
  work: Promise<T>,
): Promise<T | null> {
  let cancel = (): void => {}
  const timeout = new Promise<null>((resolve) => {
    cancel = clock.timer(clock.nowMs() + ms, () => resolve(null))
  })
  try {
    return await Promise.race([work, timeout])
  } finally {
    // The timer would keep a closed login in memory until it fires, and there may be thousands.
    cancel()
  }
}
