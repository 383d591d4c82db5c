/**
 * The machine's locks (`host.lock`, `courier.lock`). The process that holds a lock has a SQLite
 * transaction open on the lock file, and never commits it. The operating system ends the
 * transaction when that process dies, but not while it is only suspended.
 *
 * POSIX releases a process's locks on a file when the process closes any descriptor of that file.
 * So only `node:sqlite` may open a lock file.
 */

import { closeSync, openSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

import {
  errorCodeOrNull,
  isQuorateError,
  QuorateError,
  usageError,
} from "../../core/base/errors.ts"
import type { MachineLock } from "../../core/ports/machine-lock.ts"
import { DatabaseSync, diskFullError, SQLITE_FULL_CODE, sqliteCode } from "../files/sqlite.ts"

/** The letters "quol". This number never changes. */
const APPLICATION_ID = 0x71756f6c

/**
 * Returns a lock on the file at `path`, which is made with mode 0600 if it is missing. Never
 * blocks. Only one handle can hold the lock, even if all handles are in one process. If several
 * handles try at the same moment, all of them may get false. Then try again after a pause of random
 * length.
 *
 * @throws QuorateError `STORE_UNUSABLE`, from here or from `tryAcquire`, if the file can't be
 *   opened, is damaged, or belongs to another user. The error names the file. `STORE_FULL` if the
 *   disk has no room for a new lock.
 */
export function machineLock(path: string): MachineLock {
  const db = withLockErrors(path, () => {
    makeFile(path)
    return new DatabaseSync(path, { timeout: 0 })
  })
  const release = (): void => {
    if (db.isOpen && db.isTransaction) db.exec("ROLLBACK")
  }
  return {
    tryAcquire: () => {
      if (!db.isOpen) throw usageError("CLOSED", `the lock ${path} is closed`)
      if (db.isTransaction) return true
      return withLockErrors(path, () => {
        if (!takeLock(db)) return false
        const mark = db.prepare("PRAGMA application_id").get()?.["application_id"]
        return mark === APPLICATION_ID || markAsLock(db, path)
      })
    },
    release,
    close: () => {
      release()
      if (db.isOpen) db.close()
    },
  }
}

/** Takes the lock for a moment, so another process that tries just then has to try again. */
export function isLockFree(path: string): boolean {
  const lock = machineLock(path)
  try {
    return lock.tryAcquire()
  } finally {
    lock.close()
  }
}

/**
 * Waits until no process holds the lock at `path`. Returns false if a process still holds it after
 * `ms`.
 *
 * @throws the signal's reason.
 */
export async function waitUntilLockIsFree(
  path: string,
  ms: number,
  signal?: AbortSignal,
): Promise<boolean> {
  const lock = machineLock(path)
  const endsAtMs = performance.now() + ms
  try {
    while (!lock.tryAcquire()) {
      if (performance.now() > endsAtMs) return false
      await sleep(50, undefined, { signal })
    }
    return true
  } finally {
    lock.close()
  }
}

/** Returns false if another handle holds the lock. */
function takeLock(db: DatabaseSync): boolean {
  try {
    db.exec("BEGIN EXCLUSIVE")
    return true
  } catch (error) {
    if (sqliteCode(error) === 5) return false
    throw error
  }
}

/**
 * Writes the mark of a lock into an empty file. Without it the file would stay empty, so each
 * holder would begin by writing SQLite's first page, and a holder that is killed would leave a
 * journal behind. The COMMIT releases the lock, so this takes it again.
 *
 * @returns false if another process was faster.
 */
function markAsLock(db: DatabaseSync, path: string): boolean {
  const tables = db.prepare("SELECT count(*) AS tables FROM sqlite_schema").get()?.["tables"]
  const version = db.prepare("PRAGMA user_version").get()?.["user_version"]
  if (tables !== 0 || version !== 0) {
    db.exec("ROLLBACK")
    throw lockUnusable(path, "is another program's database, not a quorate lock file")
  }
  db.exec(`PRAGMA application_id = ${APPLICATION_ID}; PRAGMA user_version = 1; COMMIT`)
  return takeLock(db)
}

/** Makes the file readable for its owner only. SQLite itself would let other users read it. */
function makeFile(path: string): void {
  try {
    closeSync(openSync(path, "wx", 0o600))
  } catch (error) {
    if (errorCodeOrNull(error) !== "EEXIST") throw error
  }
}

function withLockErrors<T>(path: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (isQuorateError(error) || !(error instanceof Error)) throw error
    const code = sqliteCode(error)
    if (code === null && !("syscall" in error)) throw error
    if (code === SQLITE_FULL_CODE || errorCodeOrNull(error) === "ENOSPC")
      throw diskFullError(path, error)
    const what = code === 26 ? "is not a quorate lock file" : `cannot be used: ${error.message}`
    throw lockUnusable(path, what, error)
  }
}

function lockUnusable(path: string, what: string, cause?: Error): QuorateError {
  return new QuorateError("STORE_UNUSABLE", "store", `${path} ${what}`, {
    cause,
    hint: "Check the owner and the mode of the profile directory, or choose another one.",
  })
}
