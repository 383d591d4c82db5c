/**
 * Node's SQLite. Before 24.15 Node warns when it is first loaded that it is experimental, which
 * means nothing to the users of a program. So it is loaded here, without that warning.
 */

import type * as Sqlite from "node:sqlite"

import { QuorateError } from "../../core/base/errors.ts"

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

/** Returns SQLite's primary result code, or null if the error doesn't come from SQLite. */
export function sqliteCode(error: unknown): number | null {
  if (!(error instanceof Error) || !("errcode" in error)) return null
  const { errcode } = error
  if (errcode === NO_ROOM_FOR_INDEX) return SQLITE_FULL_CODE
  return typeof errcode === "number" ? errcode & 0xff : null
}

export function diskFullError(path: string, cause: unknown): QuorateError {
  return new QuorateError("STORE_FULL", "store", `${path} can't grow, because the disk is full`, {
    cause,
    hint: "Free some space and try again. A running application resumes automatically.",
  })
}
