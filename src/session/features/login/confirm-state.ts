/**
 * The waits for the cluster's current state. An interactive login doesn't ask the user without a
 * quorum, because the cluster could not store the login.
 */

import { isQuorateError } from "../../../core/base/errors.ts"
import { withTimeoutOrNull } from "../../../core/base/wait.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { ClusterStatus, Coordinator } from "../../../core/ports/coordinator.ts"
import { raceWithAbort } from "../../../io/machine/keep-alive.ts"
import { isReady, waitUntil } from "../status/wait-for-status.ts"

type Cluster = Pick<Coordinator, "readNews" | "confirmState" | "status"> &
  Partial<Pick<Coordinator, "clock">>

/** How long to wait for a coordinator that can't confirm its state, in ms. */
const READY_MS = 10_000
/** The longest wait of `Session.catchUp`, in ms. */
export const CATCH_UP_MS = 10_000
/** The pause between two searches for a quorum, in ms. */
const SEARCH_PAUSE_MS = 1_000

/**
 * Waits until this process knows every earlier login, so that it doesn't take one of them for a
 * login that competes with its own.
 *
 * @returns false if no quorum responds, or if the login has ended.
 */
export async function confirmState(cluster: Cluster, ended: AbortSignal): Promise<boolean> {
  try {
    return await raceWithAbort(confirmOrWait(cluster, ended), ended)
  } catch (error) {
    if (ended.aborted) return false
    if (!isQuorateError(error) || error.code !== "NO_QUORUM") throw error
    // The election at a slow storage witness may have used up the time.
    return cluster.status().quorum && confirmState(cluster, ended)
  }
}

/** See `Session.catchUp`. The limit also covers a primary process that doesn't respond. */
export async function tryToCatchUp(
  cluster: Cluster,
  clock: Clock,
  closed: AbortSignal,
): Promise<boolean> {
  if (cluster.status().cause === "removed") return false
  const attempt = cluster.confirmState(true).catch((error: unknown) => {
    if (isQuorateError(error) && error.kind === "retryable") return false
    throw error
  })
  return (await raceWithAbort(withTimeoutOrNull(clock, CATCH_UP_MS, attempt), closed)) === true
}

/** A fleet can't confirm. */
async function confirmOrWait(cluster: Cluster, ended: AbortSignal): Promise<boolean> {
  if (await cluster.confirmState()) return true
  await cluster.readNews()
  return waitUntil(cluster, ended, READY_MS, isReady)
}

/**
 * Waits for a quorum, and keeps asking for one, because an idle member doesn't search.
 *
 * @returns false if the login has ended first.
 */
export async function findQuorum(cluster: Cluster, ended: AbortSignal): Promise<boolean> {
  const hasQuorum = ({ quorum }: ClusterStatus): boolean => quorum
  try {
    while (!(await waitUntil(cluster, ended, SEARCH_PAUSE_MS, hasQuorum))) {
      const search = cluster.confirmState().catch(() => false)
      await raceWithAbort(search, ended)
    }
    return true
  } catch {
    return false
  }
}
