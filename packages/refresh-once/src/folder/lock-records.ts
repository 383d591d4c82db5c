/** Locks the records of one token in all folders. */

import { existsSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { errorCodeOrNull } from "../../../../src/core/base/errors.ts"
import { limitWait } from "../wait-limit.ts"
import { type FileLock, isTransient, lockFile, lockReadOnly } from "./file-lock.ts"
import { type Folder, isTrusted, prepareFolder } from "./folders.ts"
import { recordName, type RecordFile } from "./record.ts"

export interface LockedRecord extends FileLock {
  readonly path: string
  readonly folder: Folder
}

export interface LockedRecords {
  readonly all: readonly LockedRecord[]
  /** All files to read, also those that could not be locked. */
  readonly files: readonly RecordFile[]
  readonly writable: readonly LockedRecord[]
  /** Why each folder that should be written cannot be. */
  readonly failures: Map<Folder, unknown>
  readonly release: () => void
}

export interface RecordLockOptions {
  readonly folders: readonly Folder[]
  /** The longest wait for another process, which may be suspended. */
  readonly waitMs: number
  readonly signal?: AbortSignal | undefined
}

/**
 * Creates and locks the records in the folders `wanted`, or in all folders if one of those fails.
 * Also locks the records that exist in the other folders.
 *
 * A process in a sandbox may write to other folders than one outside. Each creates its own records
 * before it looks for the other's, so at least one of them takes both locks. All lock in the same
 * order, so two never wait for each other.
 *
 * @throws an error with the code `TIMEOUT`; a transient error of the system; the signal's reason.
 */
export async function lockRecords(
  token: string,
  wanted: readonly Folder[],
  { folders, signal, waitMs }: RecordLockOptions,
): Promise<LockedRecords> {
  const name = recordName(token)
  let written = wanted
  let failures = createRecords(name, written)
  if (failures.size > 0) {
    written = folders
    failures = createRecords(name, written)
  }
  const isWritten = (folder: Folder): boolean => written.includes(folder) && !failures.has(folder)
  const foldersToLock = (): readonly Folder[] =>
    withoutAliases(folders.filter(isTrusted)).filter(
      (folder) => isWritten(folder) || existsSync(join(folder.path, name)),
    )
  const all: LockedRecord[] = []
  const files: RecordFile[] = []
  const release = (): void => all.forEach((lock) => lock.release())
  const limit = limitWait(waitMs, signal)

  async function lockIn(folder: Folder): Promise<void> {
    const path = join(folder.path, name)
    try {
      const lock = isWritten(folder)
        ? await lockFile(path, folder.path, limit.signal)
        : await lockReadOnly(path, limit.signal)
      all.push({ ...lock, path, folder })
      files.push({ path, descriptor: lock.descriptor })
    } catch (error) {
      // A broken folder must not keep this process from using a good one.
      if (limit.signal.aborted || isTransient(error)) throw error
      if (!isWritten(folder)) return void files.push({ path })
      // The record may exist in a folder that is read-only here, and another process may hold it.
      failures.set(folder, error)
      await lockIn(folder)
    }
  }

  try {
    for (;;) {
      const found = foldersToLock()
      for (const folder of found) await lockIn(folder)
      // A process that started later may have got the locks first, and stored its response in a
      // record that didn't exist before. Start again, so that the order of the locks is kept.
      if (foldersToLock().every((folder) => found.includes(folder))) break
      release()
      all.length = 0
      files.length = 0
    }
  } catch (error) {
    release()
    signal?.throwIfAborted()
    if (!limit.signal.aborted) throw error
    throw Object.assign(new Error("another process is still refreshing"), { code: "TIMEOUT" })
  } finally {
    limit.end()
  }
  return { all, files, writable: all.filter(({ folder }) => isWritten(folder)), failures, release }
}

function createRecords(name: string, folders: readonly Folder[]): Map<Folder, unknown> {
  const failures = new Map<Folder, unknown>()
  for (const folder of folders)
    try {
      prepareFolder(folder)
      writeFileSync(join(folder.path, name), "", { flag: "wx", mode: 0o600 })
    } catch (error) {
      if (isTransient(error)) throw error
      const isThere = errorCodeOrNull(error) === "EEXIST" && existsSync(join(folder.path, name))
      if (!isThere) failures.set(folder, error)
    }
  return failures
}

/** Two paths may lead to one folder, by a link or a mount. Locking both would wait forever. */
function withoutAliases(folders: readonly Folder[]): readonly Folder[] {
  const ids = folders.map(({ path }) => {
    const { dev, ino } = statSync(path, { bigint: true })
    return `${dev} ${ino}`
  })
  return folders.filter((_, at) => ids.indexOf(ids[at]!) === at)
}
