/**
 * The primary process's named pipe on Windows: its name, and how IPC clients tell that process from
 * another user's program.
 *
 * All pipes of a machine share one name space, and everybody can list it. When a primary process
 * ends, another user could make a pipe with that name, and would get the next login. So a primary
 * process proves that it knows a secret which only this user can read, before its IPC clients send
 * or believe anything. IPC clients prove nothing, because Windows lets nobody else write to a pipe
 * that was made without its own access list (Microsoft, "CreateNamedPipe").
 *
 * One risk remains. Node lets the pipe's owner act as the user of an IPC client that connects (no
 * `SECURITY_SQOS_PRESENT`), if Windows allows the owner to impersonate others. Only services and
 * administrators may do that.
 */

import { createHmac, randomBytes, timingSafeEqual } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { errorCodeOrNull, isQuorateError, QuorateError } from "../../../core/base/errors.ts"
import { renameUnlessExists } from "../../files/name-draft.ts"
import { removeFile } from "../../files/remove.ts"

const SECRET_BYTES = 32

/**
 * Returns the path of the primary process's pipe. Its name is random, and stays the same.
 *
 * @throws QuorateError `STORE_UNUSABLE`.
 */
export function readOrCreatePipePath(directory: string): string {
  const name = readOrMake(directory, "pipe", () => randomBytes(16).toString("hex"))
  return `\\\\.\\pipe\\quorate-${name}`
}

/**
 * Chooses another name, for a primary process that finds another user's pipe under the old one.
 *
 * @throws QuorateError `STORE_UNUSABLE`.
 */
export function renamePipe(directory: string): string {
  const file = join(directory, "pipe")
  try {
    removeFile(file)
  } catch (error) {
    throw pipeFileUnusable(file, error)
  }
  return readOrCreatePipePath(directory)
}

/**
 * Returns the secret that only this user can read, and that the primary process must prove to know.
 * The first process that needs the secret makes it.
 *
 * @throws QuorateError `STORE_UNUSABLE`.
 */
export function pipeSecret(directory: string): Uint8Array {
  const text = readOrMake(directory, "pipe.secret", () =>
    randomBytes(SECRET_BYTES).toString("base64url"),
  )
  return Buffer.from(text, "base64url")
}

/** Returns the primary process's response to an IPC client's challenge. */
export function answerToChallenge(secret: Uint8Array, challenge: Uint8Array): Uint8Array {
  return createHmac("sha256", secret).update("quorate host").update(challenge).digest()
}

export function isValidChallengeResponse(
  secret: Uint8Array,
  challenge: Uint8Array,
  proof: Uint8Array | undefined,
): boolean {
  const right = answerToChallenge(secret, challenge)
  return proof?.length === right.length && timingSafeEqual(proof, right)
}

function readOrMake(directory: string, name: string, make: () => string): string {
  const file = join(directory, name)
  try {
    const known = readPipeFile(file)
    if (known !== null) return known
    const draft = `${file}.${randomBytes(6).toString("hex")}.new`
    writeFileSync(draft, make(), { mode: 0o600 })
    // If two processes make the file at the same time, the first one wins.
    renameUnlessExists(draft, file)
    const made = readPipeFile(file)
    if (made !== null) return made
    // A power failure has emptied the file, so make it again.
    removeFile(file)
    return readOrMake(directory, name, make)
  } catch (error) {
    throw isQuorateError(error) ? error : pipeFileUnusable(file, error)
  }
}

/** Returns null if the file is missing or damaged. */
function readPipeFile(file: string): string | null {
  try {
    const text = readFileSync(file, "utf8")
    return /^[\w-]{32,43}$/.test(text) ? text : null
  } catch (error) {
    if (errorCodeOrNull(error) === "ENOENT") return null
    throw error
  }
}

function pipeFileUnusable(file: string, cause: unknown): QuorateError {
  const message = `${file} cannot be used (${errorCodeOrNull(cause) ?? "unknown"})`
  return new QuorateError("STORE_UNUSABLE", "store", message, {
    cause,
    hint: "Check the profile directory, or choose another one.",
  })
}
