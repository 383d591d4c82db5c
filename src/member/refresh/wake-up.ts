/** Wakes the planner at the time that it asked for, and starts a refresh worker shortly before. */

import type { Clock } from "../../core/ports/clock.ts"

/**
 * How long before the wake-up a refresh worker is started, in ms. It takes about 50 ms to start,
 * and exits by itself if there is no work.
 */
const PREPARE_BEFORE_MS = 2_000

export interface WakeUpTimerOptions {
  readonly clock: Clock
  readonly wake: () => void
  /** Called before a wake-up that is some time away, because that is usually the next refresh. */
  readonly prepareRefreshWorker: () => void
}

/**
 * Returns the function that sets the next wake-up, which replaces the one before. Null means none.
 */
export function wakeUpTimer({
  clock,
  prepareRefreshWorker,
  wake,
}: WakeUpTimerOptions): (at: number | null) => void {
  let cancel = (): void => {}
  return (at) => {
    cancel()
    if (at === null) return
    const arm = (): void => void (cancel = clock.timer(at, wake))
    const soonAt = at - PREPARE_BEFORE_MS
    if (soonAt <= clock.nowMs()) return arm()
    cancel = clock.timer(soonAt, () => {
      prepareRefreshWorker()
      arm()
    })
  }
}
