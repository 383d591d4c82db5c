/**
 * Delays the exit of a primary process until the response to a refresh is saved, if the refresh
 * worker would exit together with this process. Decides whether it would, and how long to wait.
 *
 * When the main process of a container exits, so do all others. If no refresh worker is left to
 * receive the response, it is unknown whether the refresh token was used. A strict server revokes
 * the login when a used token is sent again.
 */

import { RESPONSE_TIMEOUT_MS } from "../../../core/refresh/timings.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { ClusterStatus, Coordinator } from "../../../core/ports/coordinator.ts"
import type { MachineLock } from "../../../core/ports/machine-lock.ts"
import { readSystemFile } from "../../../io/machine/system-files.ts"

export interface SafeExitOptions {
  readonly coordinator: Pick<Coordinator, "status" | "suspend">
  readonly clock: Clock
  /**
   * Opens the worker lock. The refresh worker holds it from the request until the response is on
   * the disk.
   */
  readonly lock: () => MachineLock
  /**
   * True if all other processes exit with this one.
   *
   * @defaultValue true in the main process of a container
   */
  readonly endsAll?: boolean | undefined
}

/**
 * The limit for an application that has to finish its refresh itself, because its user waits for
 * the window to close.
 */
export const QUIT_MS = 10_000
const LOOK_MS = 250

/**
 * Stops new requests, and resolves when this process can exit without losing a response. That is at
 * once if the refresh worker keeps running.
 */
export async function waitUntilSafeToExit(options: SafeExitOptions): Promise<void> {
  const { clock, coordinator, endsAll = endsContainer() } = options
  if (!endsAll && coordinator.status().courier === "process") return
  const endsMs = clock.nowMs() + (endsAll ? RESPONSE_TIMEOUT_MS : QUIT_MS)
  await coordinator.suspend()
  if (!isRefreshing(coordinator.status())) return
  const lock = options.lock()
  try {
    // Wait until the lock was free twice in a row, because it is still free for a moment after the
    // refresh worker was told to send. The refresh lock alone isn't enough: without a quorum it
    // stays held although the response is saved.
    for (let free = 0; isRefreshing(coordinator.status()) && clock.nowMs() < endsMs;) {
      free = lock.tryAcquire() ? free + 1 : 0
      lock.release()
      if (free > 1) return
      await new Promise<void>((resolve) => void clock.timer(clock.nowMs() + LOOK_MS, resolve))
    }
  } finally {
    lock.close()
  }
}

/**
 * Small init programs that run as process 1 of a container and start the application, for example
 * with `docker run --init`. They exit when the application does.
 */
const SMALL_INIT = /^(?:tini|docker-init|dumb-init|catatonit|podman-init)/

function endsContainer(): boolean {
  if (process.pid === 1) return true
  if (process.ppid !== 1) return false
  return SMALL_INIT.test(readSystemFile("/proc/1/comm") ?? "")
}

function isRefreshing({ cause, holder, members }: ClusterStatus): boolean {
  return cause !== "in_doubt" && members.some(({ id, self }) => self && id === holder)
}
