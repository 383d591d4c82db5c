/**
 * Keys in files. The folder of the user's gateway has the one with which the gateway proves itself.
 * Profiles may have the keys of shared-key placeholders.
 */

import { hash, randomBytes } from "node:crypto"
import { mkdirSync, readdirSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull } from "../../../core/base/errors.ts"
import { readKeyFile, writeOnce } from "./key-file.ts"
import { tryOrLog } from "../log.ts"

const PREFIX = ".program-key."
const KEY_BYTES = 32
/** Also the length of the secret of a gateway's client. */
export const KEY_CHARACTERS = 43
/** The most keys that are read. More than this means that something went wrong. */
const KEYS_MAX = 8

/**
 * Returns the keys in a folder, always in the same order. Leaves out files that `readKeyFile`
 * rejects, such as one that other users can read.
 */
export function readProgramKeys(directory: string): readonly string[] {
  const names = tryOrNull(() => readdirSync(directory)) ?? []
  return names
    .filter((name) => name.startsWith(PREFIX) && !name.endsWith(".new"))
    .toSorted()
    .slice(0, KEYS_MAX)
    .flatMap((name) => {
      const key = tryOrLog("cannot read a program's key", () =>
        readKeyFile(join(directory, name), KEY_CHARACTERS),
      )
      return key === null ? [] : [Buffer.from(key).toString("latin1")]
    })
}

/** Returns the first key, and makes one if there is none. @throws QuorateError `KEY_UNUSABLE` */
export function readOrCreateProgramKey(directory: string): string {
  const [known] = readProgramKeys(directory)
  if (known !== undefined) return known
  const key = randomBytes(KEY_BYTES).toString("base64url")
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const id = hash("sha256", key).slice(0, 16)
  writeOnce(join(directory, `${PREFIX}${id}`), Buffer.from(key, "latin1"))
  // Another process may have made a key at the same moment. Then all of them use the first one.
  return readProgramKeys(directory)[0] ?? key
}
