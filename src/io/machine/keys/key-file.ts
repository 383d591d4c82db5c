/**
 * The profile's 32-byte key in a file, for machines without a keychain. This file decides how the
 * key file is made, and when it is rejected. A key is never overwritten, because everything that
 * was encrypted with it would be lost.
 */

import { randomBytes } from "node:crypto"
import { closeSync, constants, fstatSync, openSync, readSync, writeFileSync } from "node:fs"

import { errorCodeOrNull, isQuorateError, QuorateError } from "../../../core/base/errors.ts"
import { permissionsHint } from "../disk-modes.ts"
import { fsyncParentDirectory, renameUnlessExists } from "../../files/name-draft.ts"

const KEY_BYTES = 32

/**
 * Makes a random key in a file with mode 0600. It is safely on the disk when this returns.
 *
 * @returns the key.
 * @throws QuorateError `KEY_UNUSABLE` that names the file, also if it already exists.
 */
export function createKeyFile(path: string): Uint8Array {
  const key = randomBytes(KEY_BYTES)
  writeOnce(path, key)
  return new Uint8Array(key)
}

/**
 * Makes a file that only this user can read. It is safely on the disk when this returns.
 *
 * @throws QuorateError `KEY_UNUSABLE`, also if the file already exists.
 */
export function writeOnce(path: string, bytes: Uint8Array): void {
  const draft = `${path}.${randomBytes(6).toString("hex")}.new`
  let isNew: boolean
  try {
    writeFileSync(draft, bytes, { mode: 0o600, flag: "wx", flush: true })
    isNew = renameUnlessExists(draft, path)
    fsyncParentDirectory(path)
  } catch (error) {
    throw keyFileUnusable(path, `cannot be created (${errorCodeOrNull(error) ?? "unknown"})`, error)
  }
  if (!isNew) throw keyFileUnusable(path, "exists already")
}

/**
 * Reads the key. It must be in a regular file of this user that is closed to everybody else and has
 * exactly `bytes` bytes.
 *
 * @returns null if there is no such file.
 * @throws QuorateError `KEY_UNUSABLE` that names the file and what is wrong with it.
 */
export function readKeyFile(path: string, bytes: number = KEY_BYTES): Uint8Array | null {
  try {
    // Don't follow a link, because it could lead to a file that another user can read or replace.
    const descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW)
    try {
      checkKeyFile(path, descriptor, bytes)
      const key = new Uint8Array(bytes)
      if (readSync(descriptor, key) === bytes) return key
      throw keyFileUnusable(path, "cannot be read completely")
    } finally {
      closeSync(descriptor)
    }
  } catch (error) {
    if (isQuorateError(error)) throw error
    const code = errorCodeOrNull(error) ?? "unknown"
    if (code === "ENOENT") return null
    throw keyFileUnusable(path, `cannot be used (${code})`, error)
  }
}

function checkKeyFile(path: string, descriptor: number, bytes: number): void {
  const stat = fstatSync(descriptor)
  if (!stat.isFile()) throw keyFileUnusable(path, "is not a file")
  if (stat.size !== bytes) throw keyFileUnusable(path, `has ${stat.size} bytes, not ${bytes}`)
  if (process.getuid === undefined) return
  if (stat.uid !== process.getuid()) throw keyFileUnusable(path, "belongs to another user")
  if ((stat.mode & 0o077) !== 0)
    throw keyFileUnusable(
      path,
      "is accessible to other users",
      undefined,
      permissionsHint(path, "600"),
    )
}

function keyFileUnusable(path: string, what: string, cause?: unknown, hint?: string): QuorateError {
  return new QuorateError("KEY_UNUSABLE", "store", `the key file ${path} ${what}`, { cause, hint })
}
