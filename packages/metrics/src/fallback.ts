/** Counts the time without a quorum and the refreshes of the local fallback, without a timer. */

import type { ClusterStatus } from "#api/types"

export interface FallbackCounters {
  readonly addSeconds: (seconds: number) => void
  readonly addRefreshes: (count: number) => void
}

/**
 * Returns a function that adds to the counters what has happened since its last call. Call it after
 * each event, and before the metrics are collected.
 */
export function fallbackMeter(
  status: () => ClusterStatus,
  { addRefreshes, addSeconds }: FallbackCounters,
): () => void {
  let [last, lastMs] = [status(), Date.now()]
  return () => {
    const [now, nowMs] = [status(), Date.now()]
    // Counters must never fall, not even if the wall clock is set back.
    addSeconds(last.quorum ? 0 : Math.max(0, nowMs - lastMs) / 1_000)
    addRefreshes(Math.max(0, (now.fallbackRefreshes ?? 0) - (last.fallbackRefreshes ?? 0)))
    last = now
    lastMs = nowMs
  }
}
