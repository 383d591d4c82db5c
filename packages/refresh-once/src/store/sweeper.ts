/** Schedules the deletion of expired records, for stores that don't delete them by themselves. */

/** The shortest time between two sweeps. */
const INTERVAL_MS = 10_000

/**
 * Returns a function to call with the lifetime of each record that is written. `sweep` then runs
 * until all those records have expired. After that, no timer is left.
 */
export function sweeper(sweep: () => void): (ttlMs: number) => void {
  let lastExpiry = 0
  let isScheduled = false
  const run = (): void => {
    isScheduled = performance.now() <= lastExpiry
    sweep()
    if (!isScheduled) return
    // Edge runtimes return a number, which has no `unref`.
    const timer: { unref?: () => unknown } = setTimeout(run, INTERVAL_MS)
    timer.unref?.()
  }
  return (ttlMs) => {
    lastExpiry = Math.max(lastExpiry, performance.now() + ttlMs)
    // Sweeping at once serves processes that are stopped before any timer fires.
    if (!isScheduled) run()
  }
}
