/**
 * The locations that can hold the key of a profile's files (`keychain`, `file`, `helper:/path`), as
 * options and the command name them.
 */

/**
 * `helper:` is followed by the absolute path of a program of the application's own. It speaks the
 * protocol of Docker's credential helpers.
 */
export type KeyLocation = "keychain" | "file" | `helper:${string}`

export const KEY_LOCATION_RULE =
  "must be keychain, file, or helper: with the absolute path of a program"

const HELPER_LOCATION = /^helper:(?:\/|[A-Za-z]:[\\/])[^\0\n]{1,4000}$/

export function isKeyLocation(value: unknown): value is KeyLocation {
  return (
    value === "keychain" ||
    value === "file" ||
    (typeof value === "string" && HELPER_LOCATION.test(value))
  )
}

/**
 * Where the key of a profile is. `held:` means that the application keeps it, and is followed by
 * the name of its `KeyHolder`.
 */
export type StoredKeyLocation = KeyLocation | `held:${string}`

const HELD_LOCATION = /^held:[\w.-]{1,64}$/

export function isStoredKeyLocation(value: unknown): value is StoredKeyLocation {
  return isKeyLocation(value) || (typeof value === "string" && HELD_LOCATION.test(value))
}

/** The path of the program that keeps the key. Null if none does. */
export function keyHelperPath(location: StoredKeyLocation): string | null {
  return location.startsWith("helper:") ? location.slice("helper:".length) : null
}

/** The name of the application's `KeyHolder`. Null if there is none. */
export function keyHolderName(location: StoredKeyLocation): string | null {
  return location.startsWith("held:") ? location.slice("held:".length) : null
}

/** The location in words, for a sentence like "the key is kept ...". */
export function keyLocationText(location: StoredKeyLocation): string {
  if (location === "keychain") return "in the keychain"
  if (location === "file") return "in a file"
  const holder = keyHolderName(location)
  return holder === null ? `by ${keyHelperPath(location)}` : `by the application itself (${holder})`
}
