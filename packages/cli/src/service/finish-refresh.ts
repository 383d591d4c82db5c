/**
 * Delays the end of `quorate run` after SIGTERM until its refresh is over. The refresh worker would
 * finish it alone, but at a shutdown launchd waits only for an agent's main process.
 */

import { existsSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

import { waitUntilLockIsFree } from "#internal/io/machine/lock"
import { profileDirectory } from "#internal/io/machine/profile"

/** No request takes longer, in ms. */
const RESPONSE_MS = 120_000
/** How long a quorum may take to commit the lock or the result, in ms. */
const COMMIT_MS = 2_000
const LOOK_MS = 50

/** Resolves at once if the profile's member isn't refreshing. */
export async function waitUntilRefreshEnds(profile: string): Promise<void> {
  const { courierLock: workerLock, lockMarker } = profileDirectory(profile)
  const fromMs = performance.now()
  let sendingAtMs = fromMs
  while (existsSync(lockMarker) && performance.now() - fromMs < RESPONSE_MS) {
    if (!(await waitUntilLockIsFree(workerLock, 0))) sendingAtMs = performance.now()
    if (performance.now() - sendingAtMs >= COMMIT_MS) return
    await sleep(LOOK_MS)
  }
}
