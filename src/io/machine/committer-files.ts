/**
 * Lets other processes find and stop a profile's committer. It holds `committer.lock` while it
 * runs, and writes a name of its own into `committer`. Removing that file tells it to end.
 */

import { randomUUID } from "node:crypto"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { tryOrNull } from "../../core/base/errors.ts"
import { removeDraft } from "../files/remove.ts"
import { isLockFree, machineLock, waitUntilLockIsFree } from "./lock.ts"
import type { ProfileDirectory } from "./profile.ts"

const STOP_FILE = "committer"
const LOCK_FILE = "committer.lock"
export const COMMITTER_FILES: readonly string[] = [STOP_FILE, LOCK_FILE]
/** How long a committer may take to start, and to exit after it was told to, in ms. */
const START_MS = 3_000
const EXIT_MS = 30_000
const LOOK_MS = 100

export interface CommitterRegistration {
  /** `replaced`: a newer committer runs, with the policy and environment of a later application. */
  readonly state: () => "current" | "replaced" | "stopped"
  readonly close: () => void
}

export function registerCommitter(profile: string): CommitterRegistration {
  const [file, name] = [join(profile, STOP_FILE), randomUUID()]
  const lock = machineLock(join(profile, LOCK_FILE))
  const newest = (): string | null => tryOrNull(() => readFileSync(file, "utf8"))
  writeFileSync(file, name, { mode: 0o600 })
  return {
    state() {
      const found = newest()
      if (found !== name) return found === null ? "stopped" : "replaced"
      // The previous committer holds the lock until it has noticed this one.
      lock.tryAcquire()
      return "current"
    },
    close() {
      if (newest() === name) removeDraft(file)
      lock.close()
    },
  }
}

export function hasCommitter(profile: string): boolean {
  const lock = join(profile, LOCK_FILE)
  return existsSync(lock) && !isLockFree(lock)
}

/**
 * Tells the committer to send nothing more and to exit, and waits for that. It first tries to
 * commit what it has.
 *
 * @returns false if there was none.
 */
export async function endCommitter(
  { lockMarker, path }: ProfileDirectory,
  signal?: AbortSignal,
): Promise<boolean> {
  // The committer of a process that has just ended may not run yet.
  for (const endsAtMs = performance.now() + START_MS; !hasCommitter(path);) {
    if (!existsSync(lockMarker) || performance.now() >= endsAtMs) return false
    await pause(LOOK_MS, undefined, { signal })
  }
  removeDraft(join(path, STOP_FILE))
  await waitUntilLockIsFree(join(path, LOCK_FILE), EXIT_MS, signal)
  return true
}
