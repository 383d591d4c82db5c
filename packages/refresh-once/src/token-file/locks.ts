/** Takes the locks of a token file, and limits the wait for them. */

import { closeSync, openSync, realpathSync } from "node:fs"
import { dirname } from "node:path"

import {
  errorCodeOrNull,
  isQuorateError,
  retryableError,
  tryOrNull,
} from "../../../../src/core/base/errors.ts"
import { sharedFolder } from "../../../../src/io/machine/shared-folder.ts"
import { type FileLock, lockFile, lockSharedFile } from "../folder/file-lock.ts"
import { limitWait } from "../wait-limit.ts"
import { warnOnce } from "../warn.ts"
import { HostLock } from "./host-lock.ts"
import { journalPath } from "./journal.ts"
import { toolFileUnusable } from "./tool-file.ts"
import type { RefreshFileOptions } from "./types.ts"

const TIMEOUT_MS = 30_000

export interface TokenFileLocks {
  /** The descriptor of the locked journal. */
  readonly journal: number
  /** The locks that the sender must hold too, with that of the journal. */
  readonly inherited: readonly FileLock[]
  /** The path of the {@link HostLock}, on a network file system. */
  readonly hostLock: string | undefined
}

/** @param work gets a signal that ends the wait. @throws QuorateError `TIMEOUT` */
export async function withinTimeout<T>(
  { signal, timeoutMs = TIMEOUT_MS }: RefreshFileOptions,
  work: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const wait = limitWait(timeoutMs, signal)
  try {
    return await work(wait.signal)
  } catch (error) {
    signal?.throwIfAborted()
    if (!wait.signal.aborted) throw error
    const message = `no valid token was available within ${timeoutMs / 1_000} s`
    throw retryableError("TIMEOUT", message, "try again; the refresh continues")
  } finally {
    wait.end()
  }
}

/** @throws QuorateError of the kind `store` if the file can't be locked; the signal's reason. */
export async function withLocks<T>(
  file: string,
  signal: AbortSignal,
  work: (locks: TokenFileLocks) => Promise<T>,
): Promise<T> {
  const path = journalPath(file)
  const isOnNetwork = tryOrNull(() => sharedFolder(dirname(file)))?.type === "network"
  const hosts = isOnNetwork ? new HostLock(journalPath(`${file}.host`)) : null
  for (;;) {
    const inherited: FileLock[] = []
    let releaseHosts: (() => void) | null = null
    try {
      await hosts?.waitUntilFree(signal)
      const journal = await lockFile(path, file, signal)
      inherited.push(journal)
      if (journal.problem !== undefined)
        warnOnce(`${path} is not locked: ${journal.problem}`, "REFRESH_ONCE_UNPROTECTED")
      const shared = await lockSharedFile(file, signal)
      if (shared !== null) inherited.push(shared)
      if (hosts !== null) {
        releaseHosts = await hosts.take()
        if (releaseHosts === null) continue
        // Without shared locks, NFS drops what it has cached of a file only when that is opened.
        tryOrNull(() => closeSync(openSync(path, "r")))
      }
      return await work({ journal: journal.descriptor, inherited, hostLock: hosts?.path })
    } catch (error) {
      signal.throwIfAborted()
      throw isQuorateError(error) ? error : toolFileUnusable(path, "cannot be used", error)
    } finally {
      releaseHosts?.()
      for (const lock of inherited) lock.release()
    }
  }
}

/**
 * Returns the file's real path, so that two paths to one file share one lock. If there is no file,
 * returns the path as it is.
 */
export function realPath(path: string): string {
  try {
    return realpathSync(path)
  } catch (error) {
    if (errorCodeOrNull(error) === "ENOENT") return path
    throw toolFileUnusable(path, "cannot be read", error)
  }
}
