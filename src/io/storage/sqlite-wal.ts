/** Keeps the write-ahead log (WAL) of an SQLite file short. `sqlite-file.ts` syncs commits. */

import { fdatasyncSync, fstatSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"

export interface WalCheckpoints {
  /** Empties the WAL, so that old tokens disappear. Returns false if another process is reading. */
  readonly empty: () => boolean
  /**
   * Empties the WAL if it is too long, even if it was left like that by killed processes. If
   * another process is reading, the WAL may grow by the same length before the next attempt.
   */
  readonly limit: () => void
  /**
   * Whether this connection has emptied the WAL and synced that, and nobody has written since. The
   * answer is certain only while the caller holds the write lock.
   */
  readonly isEmptyOnDisk: () => boolean
}

/** @param wal - the descriptor of the WAL file. */
export function walCheckpoints(db: DatabaseSync, timeoutMs: number, wal: number): WalCheckpoints {
  let bytesMax = WAL_BYTES_MAX
  let emptiedAt: number | null = null
  // This number changes with each commit of another connection.
  const dataVersion = (): number =>
    Number(db.prepare("PRAGMA data_version").get()?.["data_version"])
  const empty = (): boolean => {
    emptiedAt = null
    if (!checkpoint(db, timeoutMs)) return false
    const version = dataVersion()
    if (fstatSync(wal).size === 0) {
      fdatasyncSync(wal)
      emptiedAt = version
    }
    return true
  }
  return {
    empty,
    isEmptyOnDisk: () => {
      if (emptiedAt !== null && (fstatSync(wal).size > 0 || dataVersion() !== emptiedAt))
        emptiedAt = null
      return emptiedAt !== null
    },
    limit: () => {
      const { size } = fstatSync(wal)
      if (size > bytesMax) bytesMax = empty() ? WAL_BYTES_MAX : size + WAL_BYTES_MAX
    },
  }
}

/**
 * How long to wait for a process that is reading, in ms. That process may have been suspended while
 * it was reading.
 */
const CHECKPOINT_WAIT_MS_MAX = 50

function checkpoint(db: DatabaseSync, timeoutMs: number): boolean {
  db.exec(`PRAGMA busy_timeout = ${Math.min(timeoutMs, CHECKPOINT_WAIT_MS_MAX)}`)
  try {
    // If the file is busy, SQLite doesn't throw, but says so in the result. Use `.all()`, because
    // it throws if the disk has failed.
    return db.prepare("PRAGMA wal_checkpoint(TRUNCATE)").all()[0]?.["busy"] === 0
  } finally {
    db.exec(`PRAGMA busy_timeout = ${timeoutMs}`)
  }
}

/** The WAL is emptied when it is longer than this. */
const WAL_BYTES_MAX = 1_048_576
