/**
 * `quorate/electron`: lets Electron's `safeStorage` keep a profile's key. Electron itself is not
 * imported.
 */

import { type QuorateError, storeError, usageError } from "../../../core/base/errors.ts"
import type { KeyHolder } from "../../../core/ports/key-holder.ts"

export type { KeyHolder } from "../../../core/ports/key-holder.ts"

/** The part of `safeStorage` that quorate uses in newer releases of Electron. */
export interface AsyncSafeStorage {
  /** Resolves to true if the system can encrypt. */
  isAsyncEncryptionAvailable(): Promise<boolean>
  /** Encrypts a text with the system's key. */
  encryptStringAsync(text: string): Promise<Uint8Array>
  /** Decrypts what `encryptStringAsync` returned. */
  decryptStringAsync(sealed: Uint8Array): Promise<{ readonly result: string }>
}

/**
 * The part of `safeStorage` that quorate uses in older releases, where each call blocks the window.
 */
export interface SyncSafeStorage {
  /** True if the system can encrypt. */
  isEncryptionAvailable(): boolean
  /** Encrypts a text with the system's key. */
  encryptString(text: string): Uint8Array
  /** Decrypts what `encryptString` returned. */
  decryptString(sealed: Uint8Array): string
}

/** Electron's `safeStorage`. */
export type SafeStorage = (AsyncSafeStorage | SyncSafeStorage) & {
  /** Exists only on Linux. */
  getSelectedStorageBackend?(): string
}

/**
 * On Linux, Chromium's OSCrypt marks data with this prefix if it used its built-in password. On
 * macOS and Windows the same prefix marks data that the system protects.
 */
const PUBLIC_PASSWORD_PREFIX = Buffer.from("v10")

/**
 * Returns a key holder to pass as the `key` option of `openSession`, after `app.whenReady()`. The
 * CLI can then no longer open the profile. Only macOS also protects the key from the user's other
 * applications.
 *
 * On a Linux desktop without a working keychain, `safeStorage` encrypts with a publicly known
 * password, so a new profile stores its key in a file instead.
 *
 * @example
 * ```ts
 * const session = await openSession({ profile, provider, key: safeStorageKey(safeStorage) })
 * ```
 */
export function safeStorageKey(safeStorage: SafeStorage): KeyHolder {
  refuseMissing(safeStorage)
  return {
    name: "safeStorage",
    async seal(key) {
      const isLinux = process.platform === "linux"
      if (isLinux && safeStorage.getSelectedStorageBackend?.() === "basic_text") throw noKeychain()
      const sealed = await encrypt(safeStorage, Buffer.from(key).toString("base64"))
      // The backend is named after the desktop, even if its keychain doesn't answer.
      if (isLinux && PUBLIC_PASSWORD_PREFIX.equals(sealed.subarray(0, 3))) throw noKeychain()
      return sealed
    },
    async open(sealed) {
      const bytes = Buffer.from(sealed)
      // `decryptStringAsync` also opens what an older Electron has encrypted.
      const text =
        "decryptStringAsync" in safeStorage
          ? (await safeStorage.decryptStringAsync(bytes)).result
          : safeStorage.decryptString(bytes)
      return Buffer.from(text, "base64")
    },
  }
}

/**
 * @throws QuorateError `USAGE` outside Electron's main process, because only that process has
 *   `safeStorage`.
 */
function refuseMissing(safeStorage: SafeStorage | undefined): void {
  if (safeStorage && ("encryptStringAsync" in safeStorage || "encryptString" in safeStorage)) return
  const message = "safeStorageKey() needs `safeStorage` of Electron's main process"
  throw usageError("USAGE", message)
}

/** @throws QuorateError `KEYCHAIN_LOCKED`. */
async function encrypt(safeStorage: SafeStorage, text: string): Promise<Uint8Array> {
  if ("encryptStringAsync" in safeStorage) {
    if (await safeStorage.isAsyncEncryptionAvailable()) return safeStorage.encryptStringAsync(text)
  } else if (safeStorage.isEncryptionAvailable()) return safeStorage.encryptString(text)
  throw storeError(
    "KEYCHAIN_LOCKED",
    "safeStorage cannot encrypt yet",
    "open the session after `app.whenReady()`; if you did, unlock the keychain and restart the application",
  )
}

/** With this error a new profile keeps its key elsewhere. */
function noKeychain(): QuorateError {
  return storeError("KEYCHAIN_UNAVAILABLE", "this desktop has no keychain for safeStorage")
}
