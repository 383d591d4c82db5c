/**
 * Reads the tool's own file, and checks whether it can be written. Other programs may use the file
 * at the same time, and older versions of the tool don't know the lock.
 */

import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  openSync,
  statSync,
  utimesSync,
} from "node:fs"
import { dirname } from "node:path"

import {
  tryOrNull,
  errorCodeOrNull,
  QuorateError,
  quote,
} from "../../../../src/core/base/errors.ts"
import { CLOCK_TOLERANCE_MS } from "../../../../src/core/oauth/saved-expiry.ts"
import { readWithin } from "../../../../src/io/files/read-within.ts"
import { type DecodedFile, decodeFile } from "../../../../src/io/files/text-encoding.ts"

/** Some tools keep their history in the same file as their tokens. */
const MEGABYTES_MAX = 64
const BYTES_MAX = MEGABYTES_MAX * 1_048_576
/** By how many bytes new tokens may make a file grow, also in UTF-16. */
const GROWTH_MAX = 262_144

export interface ToolFile extends DecodedFile {
  readonly bytes: Buffer
  readonly modifiedAtMs: number
}

/** @returns null if there is no such file. @throws QuorateError `STORE_UNUSABLE`. */
export function readToolFile(path: string): ToolFile | null {
  try {
    const descriptor = openSync(path, "r")
    try {
      const modifiedAtMs = fstatSync(descriptor).mtimeMs
      const bytes = readWithin(descriptor, BYTES_MAX)
      if (bytes !== null) return { ...decodeFile(bytes), bytes, modifiedAtMs }
    } finally {
      closeSync(descriptor)
    }
  } catch (error) {
    if (errorCodeOrNull(error) === "ENOENT") return null
    throw toolFileUnusable(path, "cannot be read", error)
  }
  const hint = "specify the file in which the tool stores its tokens"
  throw unreadableFileError(path, `it is larger than ${MEGABYTES_MAX} MB`, hint)
}

/**
 * Gives a file that was just written this machine's time, if its file server has another. A token
 * is judged by its file's time, so each call would otherwise refresh it.
 */
export function dateByOwnClock(path: string): void {
  const now = new Date()
  tryOrNull(() => {
    if (Math.abs(statSync(path).mtimeMs - now.getTime()) > CLOCK_TOLERANCE_MS)
      utimesSync(path, now, now)
  })
}

/** The error for a file whose content can't be understood. It may still hold a login. */
export function unreadableFileError(path: string, problem: string, hint: string): QuorateError {
  const message = `${quote(path, 256)} cannot be used: ${problem}`
  return new QuorateError("STORE_UNUSABLE", "store", message, { hint })
}

/**
 * Call this before a refresh. If the new tokens could not be saved, the login would be lost.
 *
 * @throws QuorateError `STORE_UNUSABLE`.
 */
export function checkWritable(path: string): void {
  if ((tryOrNull(() => statSync(path).size) ?? 0) > BYTES_MAX - GROWTH_MAX) {
    const problem = `new tokens could make it larger than ${MEGABYTES_MAX} MB`
    throw unreadableFileError(path, problem, "remove other data from it; the login is kept")
  }
  for (const place of [path, dirname(path)]) {
    try {
      accessSync(place, constants.W_OK)
    } catch (error) {
      throw toolFileUnusable(place, "cannot be written", error)
    }
  }
}

export const FREE_SPACE = "free some disk space, then try again; the login is kept"

export function toolFileUnusable(path: string, problem: string, cause: unknown): QuorateError {
  const code = errorCodeOrNull(cause)
  const message = `${quote(path, 256)} ${problem}${code === null ? "" : ` (${code})`}`
  const isFull = code === "ENOSPC" || code === "EDQUOT"
  return new QuorateError(isFull ? "STORE_FULL" : "STORE_UNUSABLE", "store", message, {
    cause,
    hint: isFull ? FREE_SPACE : "check the permissions of file and folder; the login is kept",
  })
}
