/**
 * Decides where a profile's 32-byte key is kept: in the keychain, by a helper program (`helper:`),
 * by the application itself (`held:`), or in a file. The choice is made once, together with the
 * key. Afterwards one of two files in the profile shows it: `key`, which contains the key, or
 * `keychain`, which says who keeps it and under which entry. A missing key is then an error, and
 * never a reason to make one elsewhere.
 */

import { randomBytes } from "node:crypto"
import { existsSync, readFileSync, unlinkSync } from "node:fs"

import {
  isQuorateError,
  type QuorateError,
  storeError,
  withErrorMessage,
} from "../../../core/base/errors.ts"
import {
  keyHelperPath,
  keyHolderName,
  isStoredKeyLocation,
  type StoredKeyLocation,
  type KeyLocation,
} from "../../../core/base/key-location.ts"
import { awaitLazyImport } from "../../../core/base/late.ts"
import {
  isKeyHolder,
  type KeyHolder,
  type KeyOptions,
  type UserPromptOptions,
} from "../../../core/ports/key-holder.ts"
import { isCommandProcess } from "../../http/proxy.ts"
import { warnOnce } from "../../http/warn-once.ts"
import { openHeldKey, sealHeldKey } from "./held-key.ts"
import { createKeyFile, readKeyFile, writeOnce } from "./key-file.ts"
import type * as Keychain from "./keychain.ts"
import type { ProfileDirectory } from "../profile.ts"

/**
 * Returns where the profile's key is kept, or null if it has none yet.
 *
 * @throws QuorateError `KEY_UNUSABLE` if the profile has both the file `key` and the file
 *   `keychain`.
 */
export function keyLocation({
  keyFile,
  keychainFile,
  path,
}: ProfileDirectory): StoredKeyLocation | null {
  const hasKeychainFile = existsSync(keychainFile)
  if (!existsSync(keyFile)) return hasKeychainFile ? readEntry(keychainFile).location : null
  if (!hasKeychainFile) return "file"
  throw storeError(
    "KEY_UNUSABLE",
    `${path} contains both \`key\` and \`keychain\`, but a profile has only one key`,
    "Remove the file that doesn't belong to this profile.",
  )
}

/**
 * Reads the profile's key. Returns null if it has none yet.
 *
 * @throws QuorateError `KEY_UNUSABLE`, `KEYCHAIN_LOCKED` or `KEYCHAIN_UNAVAILABLE`, or the signal's
 *   reason.
 */
export async function readKey(
  directory: ProfileDirectory,
  options: KeyOptions = {},
): Promise<Uint8Array | null> {
  const location = keyLocation(directory)
  // Call `readKeyFile` even if no key was found, because it rejects anything in that location that
  // isn't a key file, such as a broken link.
  if (location === null || location === "file") return readKeyFile(directory.keyFile)
  const { entry } = readEntry(directory.keychainFile)
  const name = keyHolderName(location)
  if (name !== null) {
    const holder = holderNamed(name, options, directory)
    return openHeldKey(holder, Buffer.from(entry, "base64"), options).catch((error: unknown) => {
      if (!isKeyUnavailable(error)) throw error
      const hint = `Nothing in the profile was changed. Restart the application in your usual desktop session. If the key is permanently lost, start again: delete ${directory.path}, then log in or join again.`
      throw withErrorMessage(error, error.message, hint)
    })
  }
  const command = Reflect.get(globalThis, COMMAND_KEYS) as CommandKeys | undefined
  const earlier = command?.known.get(entry)
  if (earlier !== undefined) return earlier
  const { readKeychain } = await keychain()
  const { asking = command?.asking, signal } = options
  const reading = readKeychain(
    { account: entry, helper: keyHelperPath(location) },
    { asking, signal },
  )
  command?.known.set(entry, reading)
  return reading
}

/**
 * Shared by all copies of this package in a command's process, because `start.cjs` is bundled with
 * a copy of its own.
 */
const COMMAND_KEYS = Symbol.for("quorate.command-keys")

interface CommandKeys {
  readonly asking: () => void
  readonly known: Map<string, Promise<Uint8Array>>
}

/**
 * Called by a process that runs a single `quorate` command. From then on each key is read from the
 * keychain only once, even if that fails, because each attempt may open a dialog. `asking` is
 * called when the keychain is probably waiting for the user.
 */
export function enableKeychainReadCache(asking: () => void): void {
  Reflect.set(globalThis, COMMAND_KEYS, { asking, known: new Map() } satisfies CommandKeys)
}

function holderNamed(name: string, { key }: KeyOptions, { path }: ProfileDirectory): KeyHolder {
  if (typeof key === "object" && key?.name === name) return key
  const message = `the key of ${path} is kept by the application that created it (${name})`
  throw storeError(
    "KEYCHAIN_UNAVAILABLE",
    message,
    "Open the profile with that application, or pass the " +
      "`key` that the profile was created with.",
  )
}

/**
 * Makes the profile's key. It is safely stored when this returns. If no location is requested, the
 * keychain keeps the key, or a file if this machine has no keychain. A keychain that exists but is
 * locked is an error. The same holds for the application's own `KeyHolder`: if it says that it
 * can't keep keys on this machine, a file does, and any other failure is an error.
 *
 * @throws QuorateError like {@link readKey}.
 */
export async function createKey(
  directory: ProfileDirectory,
  options: KeyOptions,
): Promise<Uint8Array> {
  const { key: wanted = null } = options
  if (wanted === "file") return createKeyFile(directory.keyFile)
  const key = new Uint8Array(randomBytes(32))
  let kept: StoredKey
  if (typeof wanted === "object" && wanted !== null)
    kept = await storeInHolder(key, wanted, options)
  else kept = await storeInKeychain(key, wanted, options)
  if (kept === null) {
    // The CLI says itself where the key is.
    if (!isCommandProcess()) warnOnce(KEY_IN_FILE, "QUORATE_KEY_IN_FILE")
    return createKeyFile(directory.keyFile)
  }
  writeEntry(directory, kept)
  return key
}

const KEY_IN_FILE =
  "No keychain can be used on this machine, so the new profile keeps its key in a file. A copy of the profile's folder gives access to the login."

export function isKeyUnavailable(error: unknown): error is QuorateError {
  return isQuorateError(error) && error.code === "KEYCHAIN_UNAVAILABLE"
}

/**
 * Replaces a key that the application's holder doesn't return. That key counts as lost only if the
 * holder keeps a new one, because otherwise its key store may just be absent.
 *
 * @param discard deletes what the old key has encrypted.
 * @returns null if nothing was changed.
 */
export async function replaceHeldKey(
  directory: ProfileDirectory,
  options: KeyOptions,
  discard: () => void,
): Promise<Uint8Array | null> {
  const { key: holder } = options
  if (!isKeyHolder(holder) || keyLocation(directory) !== `held:${holder.name}`) return null
  const key = new Uint8Array(randomBytes(32))
  const kept = await storeInHolder(key, holder, options)
  if (kept === null) return null
  discard()
  unlinkSync(directory.keychainFile)
  writeEntry(directory, kept)
  return key
}

function writeEntry({ keychainFile }: ProfileDirectory, kept: NonNullable<StoredKey>): void {
  writeOnce(keychainFile, Buffer.from([...kept, ""].join("\n")))
}

/**
 * The entry (a name in the keychain, or what the application's `seal` returned) and its location.
 * Null if this machine has no keeper.
 */
type StoredKey = readonly [entry: string, location: StoredKeyLocation] | null

async function storeInHolder(
  key: Uint8Array,
  holder: KeyHolder,
  person: UserPromptOptions,
): Promise<StoredKey> {
  const sealed = await sealHeldKey(holder, key, person)
  return sealed && [Buffer.from(sealed).toString("base64"), `held:${holder.name}`]
}

async function storeInKeychain(
  key: Uint8Array,
  wanted: KeyLocation | null,
  person: UserPromptOptions,
): Promise<StoredKey> {
  const account = randomBytes(16).toString("hex")
  try {
    const { writeKeychain } = await keychain()
    await writeKeychain({ account, helper: wanted && keyHelperPath(wanted) }, key, person)
    return [account, wanted ?? "keychain"]
  } catch (error) {
    if (wanted === null && isKeyUnavailable(error)) return null
    throw error
  }
}

/** Loaded only when it is needed. A key in a file doesn't need it. */
function keychain(): Promise<typeof Keychain> {
  return awaitLazyImport(import("./keychain.ts"))
}

function readEntry(path: string): { readonly entry: string; readonly location: StoredKeyLocation } {
  const [entry = "", location] = readFileSync(path, "utf8").split("\n")
  const isEntry =
    isStoredKeyLocation(location) &&
    (keyHolderName(location) === null ? ACCOUNT : SEALED).test(entry)
  if (isEntry) return { entry, location }
  throw storeError("KEY_UNUSABLE", `${path} is damaged: it doesn't name an entry of the keychain`)
}

const ACCOUNT = /^[0-9a-f]{32}$/
const SEALED = /^[A-Za-z0-9+/]{0,90000}={0,2}$/
