/**
 * Node's SQLite. Before 24.15 Node warns when it is first loaded that it is experimental, which
 * means nothing to the users of a program. So it is loaded here, without that warning.
 */

import type * as Sqlite from "node:sqlite"

import { errorCodeOrNull, QuorateError } from "../../core/base/errors.ts"

const warn = process.emitWarning.bind(process)
process.emitWarning = () => {}
const sqlite: typeof Sqlite = process.getBuiltinModule("node:sqlite")
process.emitWarning = warn

export type DatabaseSync = Sqlite.DatabaseSync
export const DatabaseSync: typeof Sqlite.DatabaseSync = sqlite.DatabaseSync

/** The result code SQLITE_FULL. */
export const SQLITE_FULL_CODE = 13
/** SQLITE_IOERR_SHMSIZE: the disk has no room for the index of the WAL. Nothing was written. */
const NO_ROOM_FOR_INDEX = 4_874

/** SQLite's texts (`sqlite3_errstr`) for the result codes that callers tell apart. */
const RESULT_TEXTS: readonly (readonly [code: number, text: string])[] = [
  [3, "access permission denied"],
  [5, "database is locked"],
  [6, "database table is locked"],
  [8, "attempt to write a readonly database"],
  [10, "disk I/O error"],
  [11, "database disk image is malformed"],
  [SQLITE_FULL_CODE, "database or disk is full"],
  [14, "unable to open database file"],
  [26, "file is not a database"],
]
/** The result code SQLITE_ERROR. */
const GENERIC_CODE = 1

/** Returns SQLite's primary result code, or null if the error doesn't come from SQLite. */
export function sqliteCode(error: unknown): number | null {
  if (!(error instanceof Error)) return null
  if (!("errcode" in error)) return codeFromMessage(error)
  const { errcode } = error
  if (errcode === NO_ROOM_FOR_INDEX) return SQLITE_FULL_CODE
  return typeof errcode === "number" ? errcode & 0xff : null
}

/** Deno (2.9) omits `errcode` from the errors of `exec` and of opening a file. */
function codeFromMessage(error: Error): number | null {
  if (errorCodeOrNull(error) !== "ERR_SQLITE_ERROR") return null
  return RESULT_TEXTS.find(([, text]) => error.message.startsWith(text))?.[0] ?? GENERIC_CODE
}

export function diskFullError(path: string, cause: unknown): QuorateError {
  return new QuorateError("STORE_FULL", "store", `${path} can't grow, because the disk is full`, {
    cause,
    hint: "Free some space and try again. A running application resumes automatically.",
  })
}
