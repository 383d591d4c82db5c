/**
 * Lets a closing primary process finish its refresh itself, where no committer could do so after
 * it. Otherwise the other members would wait for its refresh lock until its next start.
 */

import { existsSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import { keyHolderName } from "../../core/base/key-location.ts"
import { siblingProgramArgument } from "../../io/machine/child-program.ts"
import { keyLocation } from "../../io/machine/keys/profile-key.ts"
import { waitUntilLockIsFree } from "../../io/machine/lock.ts"
import { type ProfileDirectory, profileDirectory } from "../../io/machine/profile.ts"
import {
  AS_REFRESH_WORKER,
  refreshWorkerArguments,
} from "../../member/refresh-worker/start-process.ts"
import { parentProfile } from "../standby/files.ts"

/** How long a quorum may take to commit the lock or the result, in ms. */
const COMMIT_MS = 2_000
const LOOK_MS = 50

/** True if this process has a refresh worker that would send, but no committer for this profile. */
export function lacksCommitter({ path }: ProfileDirectory): boolean {
  const worker = refreshWorkerArguments()
  if (worker === null) return false
  const key = keyLocation(profileDirectory(parentProfile(path) ?? path)) ?? "file"
  // See `commitHere` in run-program.ts.
  if (worker.includes(AS_REFRESH_WORKER)) return key !== "file"
  const program = siblingProgramArgument(import.meta.url, "committer")
  return program === null || keyHolderName(key) !== null
}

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
    // A resend, or a request without the refresh lock, has no marker.
    if (!(await waitUntilLockIsFree(courierLock, 0))) sendingAtMs = performance.now()
    else if (!existsSync(lockMarker) || performance.now() - sendingAtMs >= COMMIT_MS) return
    await pause(LOOK_MS)
  }
}
