/** The interface to an application that keeps the key of a profile's files itself. */

import type { KeyLocation } from "../base/key-location.ts"

/**
 * Protects a profile's key for the application, for example with Electron's `safeStorage`
 * (`safeStorageKey` of `quorate/electron`) or VS Code's `SecretStorage`. A key holder either
 * encrypts the key, or stores it under a name. `seal` returns the ciphertext or that name, and the
 * profile stores the result.
 *
 * Only the application can open such a profile. The CLI can't.
 */
export interface KeyHolder {
  /**
   * The key holder's name: 1 to 64 letters, digits, `.`, `_` and `-`. The profile records it, and
   * can only be opened by a key holder with the same name.
   */
  readonly name: string
  /**
   * @returns what {@link KeyHolder.open} needs, at most 64 kB.
   * @throws QuorateError `KEYCHAIN_UNAVAILABLE` if this machine has no place for the key. A new
   *   profile then keeps its key in a file.
   */
  seal(key: Uint8Array): Promise<Uint8Array>
  /** @returns the key. */
  open(sealed: Uint8Array): Promise<Uint8Array>
}

/** What opening a profile may need from the user, since a keychain may ask for its password. */
export interface UserPromptOptions {
  /**
   * Called if the keychain or key holder hasn't responded within a second. It may be prompting the
   * user, who has 2 minutes to respond.
   */
  readonly asking?: (() => void) | undefined
  /** Aborts the wait, without changing anything. */
  readonly signal?: AbortSignal | undefined
}

/** The application's settings for the key of a profile that it opens. */
export interface KeyOptions extends UserPromptOptions {
  readonly key?: KeyLocation | KeyHolder | null | undefined
}

export const KEY_HOLDER_DESCRIPTION = "an object with `name`, `seal` and `open`"

export function isKeyHolder(value: unknown): value is KeyHolder {
  if (typeof value !== "object" || value === null) return false
  const { name, open, seal } = value as Partial<Record<keyof KeyHolder, unknown>>
  const isNamed = typeof name === "string" && /^[\w.-]{1,64}$/.test(name)
  return isNamed && typeof seal === "function" && typeof open === "function"
}
