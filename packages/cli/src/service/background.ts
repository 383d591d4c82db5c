/**
 * Keeps a profile's member running in a background process until the machine restarts. This is for
 * systems that can't start services, such as containers and Linux without systemd.
 */

import type { ChildProcess } from "node:child_process"
import { existsSync } from "node:fs"

import { retryableError } from "#base/errors"
import { spawnDetached } from "../own-process.ts"
import { isRunning, lockPath, stopAndWait } from "./stop-file.ts"

/** How long the process may take to end, in ms. It may have to finish a refresh first. */
const ENDING_MS = 30_000

export function startBackground(profile: string): ChildProcess {
  return spawnDetached(["run", "--background", "--profile", profile], "")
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

/**
 * Resolves when the process has ended, so that its profile can be copied or deleted.
 *
 * @returns false if there was none.
 * @throws QuorateError `TIMEOUT` if it doesn't end in time.
 */
export async function endBackground(profile: string, signal?: AbortSignal): Promise<boolean> {
  const wasThere = hasBackgroundProcess(profile)
  if (await stopAndWait(profile, ENDING_MS, signal)) return wasThere
  throw retryableError(
    "TIMEOUT",
    "the background process was asked to stop, but still runs",
    "it may be suspended; `quorate doctor` names it",
  )
}
