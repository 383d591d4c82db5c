/**
 * Keeps a profile's member running in a background process until the machine restarts. This is for
 * systems that can't start services, such as containers and Linux without systemd. The process
 * holds a lock, which shows that it is alive, and ends when the file `background` is removed.
 */

import { existsSync, watch, writeFileSync } from "node:fs"
import { join } from "node:path"

import { removeDraft } from "../../../../src/io/files/name-draft.ts"
import { isFreeWithin, machineLock } from "../../../../src/io/machine/lock.ts"
import { startApart } from "../own-process.ts"

const backgroundLock = (profile: string): string => join(profile, "background.lock")
/**
 * Removing either file ends the process. quorate 0.2 removes the lock. Windows doesn't allow that
 * while the process has it open, so there is a second file.
 */
const signsOf = (profile: string): readonly string[] => [
  join(profile, "background"),
  backgroundLock(profile),
]
/**
 * How long the process may take to release its lock, in ms. It does that before it stops the
 * member.
 */
const ENDING_MS = 5_000

export function startBackground(profile: string): void {
  startApart(["run", "--background", "--profile", profile], "")
}

export function runsInBackground(profile: string): boolean {
  const path = backgroundLock(profile)
  if (!existsSync(path)) return false
  const lock = machineLock(path)
  try {
    return !lock.tryAcquire()
  } finally {
    lock.close()
  }
}

/**
 * Also true after a restart of the machine, so that users who declined the service are not asked
 * again.
 */
export function ranInBackground(profile: string): boolean {
  return existsSync(backgroundLock(profile))
}

/** Asks the process to finish. @returns false if there was none. */
export async function endBackground(profile: string): Promise<boolean> {
  const wasThere = runsInBackground(profile)
  signsOf(profile).forEach((sign) => removeDraft(sign))
  const lock = backgroundLock(profile)
  if (existsSync(lock) && (await isFreeWithin(lock, ENDING_MS))) removeDraft(lock)
  return wasThere
}

/**
 * For the background process: returns a signal that is aborted when the process should end, or null
 * if another one is running already.
 */
export function backgroundSignal(profile: string): AbortSignal | null {
  const path = backgroundLock(profile)
  const lock = machineLock(path)
  if (!lock.tryAcquire()) {
    lock.close()
    return null
  }
  const ended = new AbortController()
  const [sign = ""] = signsOf(profile)
  writeFileSync(sign, "", { mode: 0o600 })
  const watchers = signsOf(profile).map((file) => watch(file, { persistent: false }, look))
  return ended.signal

  function look(): void {
    if (signsOf(profile).every((file) => existsSync(file))) return
    watchers.forEach((watcher) => watcher.close())
    // Without this line the lock would be garbage-collected, and released, much earlier.
    lock.close()
    ended.abort()
  }
}
