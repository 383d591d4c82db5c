/**
 * Keeps a profile's member running in a background process until the machine restarts. This is for
 * systems that can't start services, such as containers and Linux without systemd.
 */

import { existsSync } from "node:fs"

import { removeDraft } from "#files/name-draft"
import { waitUntilLockIsFree } from "#internal/io/machine/lock"
import { spawnDetached } from "../own-process.ts"
import { isRunning, lockPath, requestStop } from "./stop-file.ts"

/**
 * How long the process may take to release its lock, in ms. It does that before it stops the
 * member.
 */
const ENDING_MS = 5_000

export function startBackground(profile: string): void {
  spawnDetached(["run", "--background", "--profile", profile], "")
}

export function hasBackgroundProcess(profile: string): boolean {
  return isRunning(profile, "background")
}

/**
 * Also true after a restart of the machine, so that users who declined the service are not asked
 * again.
 */
export function hadBackgroundProcess(profile: string): boolean {
  return existsSync(lockPath(profile, "background"))
}

/** Asks the process to finish. @returns false if there was none. */
export async function endBackground(profile: string): Promise<boolean> {
  const wasThere = hasBackgroundProcess(profile)
  requestStop(profile, "background")
  const lock = lockPath(profile, "background")
  if (existsSync(lock) && (await waitUntilLockIsFree(lock, ENDING_MS))) removeDraft(lock)
  return wasThere
}
