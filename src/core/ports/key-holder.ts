/** The interface to an application that keeps the key of a profile's files itself. */

import type { KeyLocation } from "../base/key-location.ts"

/**
 * Examples are Electron's `safeStorage` (`safeStorageKey` of `quorate/electron`) and VS Code's
 * `SecretStorage`. A key holder can encrypt the key: the profile then stores what `seal` returns.
 * Or it can store the key under a name: then `seal` returns that name.
 *
 * Only the application can open such a profile. Command-line tools can't.
 */
export interface KeyHolder {
  /**
   * The profile remembers this name and can only be opened by the holder of that name. 1 to 64
   * letters, digits, `.`, `_` and `-`.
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
export interface PersonOptions {
  /**
   * Called if the place that keeps the key hasn't answered within a second. It may be asking the
   * user, who has 2 minutes.
   */
  readonly asking?: (() => void) | undefined
  /** Stops waiting. Nothing is changed. */
  readonly signal?: AbortSignal | undefined
}

/** The application's settings for the key of a profile that it opens. */
export interface KeyOptions extends PersonOptions {
  readonly key?: KeyLocation | KeyHolder | null | undefined
}

export const KEY_HOLDER = "an object with `name`, `seal` and `open`"

export function isKeyHolder(value: unknown): value is KeyHolder {
  if (typeof value !== "object" || value === null) return false
  const { name, open, seal } = value as Partial<Record<keyof KeyHolder, unknown>>
  const isNamed = typeof name === "string" && /^[\w.-]{1,64}$/.test(name)
  return isNamed && typeof seal === "function" && typeof open === "function"
}
