/**
 * Lets one command end a long-running `quorate run` on every system, because Windows has no signal
 * for a clean shutdown. The process holds a lock in the profile, which shows that it is alive, and
 * ends when its stop file is removed.
 */

import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { removeDraft } from "#files/remove"
import { machineLock, waitUntilLockIsFree } from "#system/lock"
import { watchOrPoll } from "./watch-or-poll.ts"

/** The process that `quorate up` starts itself, or the one that a Windows task starts. */
export type ProcessKind = "background" | "task"

export function lockPath(profile: string, kind: ProcessKind): string {
  return join(profile, `${kind}.lock`)
}

/**
 * Removing either file ends the process. quorate 0.2 removes the lock. Windows doesn't allow that
 * while the process has it open, so there is a second file.
 */
function stopFiles(profile: string, kind: ProcessKind): readonly [string, string] {
  return [join(profile, kind), lockPath(profile, kind)]
}

export function isRunning(profile: string, kind: ProcessKind): boolean {
  const path = lockPath(profile, kind)
  if (!existsSync(path)) return false
  const lock = machineLock(path)
  try {
    return !lock.tryAcquire()
  } finally {
    lock.close()
  }
}

/** Asks the process to end, and doesn't wait for that. */
export function requestStop(profile: string, kind: ProcessKind): void {
  for (const file of stopFiles(profile, kind)) removeDraft(file)
}

/** Asks the background process to end. @returns false if it still runs after `ms`. */
export async function stopAndWait(
  profile: string,
  ms: number,
  signal?: AbortSignal,
): Promise<boolean> {
  const [stopFile, lock] = stopFiles(profile, "background")
  // A process of 0.2 has no stop file, and can't be waited for.
  const mayWait = existsSync(stopFile) && existsSync(lock)
  removeDraft(stopFile)
  if (mayWait && !(await waitUntilLockIsFree(lock, ms, signal))) return false
  removeDraft(lock)
  return true
}

/**
 * For the process itself: returns a signal that is aborted when the process should end, or null if
 * another one of its kind is running already.
 */
export function stopSignal(profile: string, kind: ProcessKind): AbortSignal | null {
  const lock = machineLock(lockPath(profile, kind))
  if (!lock.tryAcquire()) {
    lock.close()
    return null
  }
  const ended = new AbortController()
  const files = stopFiles(profile, kind)
  writeFileSync(files[0], "", { mode: 0o600 })
  const stops = files.map((file) => watchOrPoll(file, check))
  // Without this reference the lock would be garbage-collected, and released, much earlier.
  process.once("exit", () => lock.close())
  return ended.signal

  function check(): void {
    if (files.every((file) => existsSync(file))) return
    stops.forEach((stop) => stop())
    // Windows starts a task's next process without waiting for this one.
    if (kind === "task") lock.close()
    ended.abort()
  }
}
