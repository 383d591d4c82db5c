/**
 * Lets a closing primary process finish its refresh itself, where no committer could do so after
 * it. Otherwise the other members would wait for its refresh lock until its next start.
 */

import { existsSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import { isLockFree } from "../../../io/machine/lock.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"

/** How long a quorum may take to commit the lock or the result, in ms. */
const COMMIT_MS = 2_000
const LOOK_MS = 50

/**
 * Waits for the server's response, and briefly for the commit. Resolves at once if the profile's
 * member isn't refreshing.
 */
export async function waitUntilRefreshEnds(
  { courierLock, lockMarker }: ProfileDirectory,
  withinMs: number,
): Promise<void> {
  const fromMs = performance.now()
  let sendingAtMs = fromMs
  while (existsSync(courierLock) && performance.now() - fromMs < withinMs) {
    if (!isLockFree(courierLock)) sendingAtMs = performance.now()
    else if (!existsSync(lockMarker) || performance.now() - sendingAtMs >= COMMIT_MS) return
    await pause(LOOK_MS)
  }
}
