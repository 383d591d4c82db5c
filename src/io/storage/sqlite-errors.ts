/**
 * Turns a failure of a store into an error for callers. The message names the file, but never its
 * content. Callers decide whether they can continue to use the store.
 */

import { accessSync, closeSync, constants, openSync } from "node:fs"
import { devNull } from "node:os"
import { dirname } from "node:path"

import { InvariantError } from "../../core/base/assert.ts"
import { isQuorateError, QuorateError, type QuorateErrorOptions } from "../../core/base/errors.ts"
import { diskFullError, SQLITE_FULL_CODE, sqliteCode } from "../files/sqlite.ts"

/**
 * Thrown for a row that no release of quorate can have written. {@link toStoreError} turns it into
 * `STORE_UNUSABLE`.
 */
export class DamageError extends Error {
  override readonly name: string = "DamageError"
}

/** Makes the error `STORE_UNUSABLE`. `what` completes the sentence that begins with `path`. */
export function storeUnusable(
  path: string,
  what: string,
  options: QuorateErrorOptions = {},
): QuorateError {
  return new QuorateError("STORE_UNUSABLE", "store", `${path} ${what}`, options)
}

export function storeForeign(path: string, what: string): QuorateError {
  return new QuorateError("STORE_FOREIGN", "store", `${path} ${what}`, {
    hint: "Nothing was changed. Choose another profile directory, or move the file away.",
  })
}

export function storeFenced(path: string): QuorateError {
  return new QuorateError(
    "STORE_FENCED",
    "store",
    `${path} was taken over by a newer primary process`,
    {
      hint: "This process no longer runs the member; the newer primary process does.",
    },
  )
}

/** True if another process holds SQLite's lock. Nothing was read or written then. */
export function isBusy(error: unknown): boolean {
  return sqliteCode(error) === 5
}

/** True if SQLite has found that the file is damaged. */
export function isCorruptionError(error: unknown): boolean {
  return sqliteCode(error) === 11
}

/** True if the disk is full. Nothing was written then. */
export function isDiskFullError(error: unknown): boolean {
  return sqliteCode(error) === SQLITE_FULL_CODE
}

/**
 * True if this process can't write to the file's directory. SQLite can't make its other files there
 * then.
 */
export function isReadOnly(path: string): boolean {
  return errorCodeOf(() => accessSync(dirname(path), constants.W_OK)) !== null
}

/**
 * Turns anything that was thrown into an error for the store's callers. Quorate's own errors stay
 * as they are.
 */
export function toStoreError(path: string, error: unknown): unknown {
  if (isQuorateError(error) || error instanceof InvariantError) return error
  if (error instanceof DamageError)
    return storeUnusable(path, `is damaged: ${error.message}`, damaged(error))
  const code = sqliteCode(error)
  if (code !== null) return sqliteError(path, code, error)
  if (error instanceof Error && "code" in error) {
    // Node refuses to read integers above 2^53. Quorate never writes such numbers.
    if (error.code === "ERR_OUT_OF_RANGE") return storeUnusable(path, "is damaged", damaged(error))
    if (error.code === "ERR_INVALID_STATE")
      return new QuorateError("CLOSED", "usage", `${path} is closed`, { cause: error })
    if ("syscall" in error)
      return storeUnusable(path, `cannot be used (${String(error.code)})`, { cause: error })
  }
  return error
}

function sqliteError(path: string, code: number, cause: unknown): QuorateError {
  switch (code) {
    case 5:
    case 6:
      return storeUnusable(path, "is locked by another process", { cause })
    case 3:
    case 8:
    case 14:
    case 23:
      return notOpened(path, cause)
    case 10:
      return storeUnusable(path, "could not be read or written because of a disk error", { cause })
    case 11:
      return storeUnusable(path, "is damaged", damaged(cause))
    case SQLITE_FULL_CODE:
      return diskFullError(path, cause)
    case 26:
      return storeForeign(path, "is not a database")
    default:
      return storeUnusable(path, `cannot be used (SQLite error ${code})`, { cause })
  }
}

/** Finds out why SQLite can't open the file. SQLite has the same error code for all reasons. */
function notOpened(path: string, cause: unknown): QuorateError {
  if (hasNoDescriptors()) {
    const hint = "Raise the limit for this process, for instance with: ulimit -n 1024"
    return storeUnusable(path, "cannot be opened: too many files are open", { cause, hint })
  }
  if (errorCodeOf(() => accessSync(dirname(path), constants.W_OK)) === "EROFS") {
    const hint =
      "Here quorate can read tokens but not refresh them. Keep a program running that can write to this profile."
    return storeUnusable(path, "is on a file system that is mounted read-only", { cause, hint })
  }
  return storeUnusable(path, "cannot be opened for writing", {
    cause,
    hint: "Check the owner and the mode of the file and its directory.",
  })
}

/**
 * How many files SQLite opens for one store: the file, its WAL and index, and the directory. After
 * the failure some of them are closed again, so try to open as many.
 */
const DESCRIPTORS = 5

function hasNoDescriptors(): boolean {
  const opened: number[] = []
  const code = errorCodeOf(() => {
    while (opened.length < DESCRIPTORS) opened.push(openSync(devNull, "r"))
  })
  for (const one of opened) closeSync(one)
  return code === "EMFILE" || code === "ENFILE"
}

function errorCodeOf(work: () => void): string | null {
  try {
    work()
    return null
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code)
  }
}

function damaged(cause: unknown): QuorateErrorOptions {
  return {
    cause,
    hint: "Nothing was changed. Move the profile directory away and join the cluster again.",
  }
}
