/**
 * Finds the user's home directory. In a container a user may have none, if only a user ID is known
 * and `HOME` is unset or empty.
 */

import { homedir, userInfo } from "node:os"
import { isAbsolute } from "node:path"

import { tryOrNull, usageError } from "../../core/base/errors.ts"

/** Returns null if neither `HOME` nor the system's list of users names a directory. */
export function homeDirectory(): string | null {
  for (const ask of [homedir, () => userInfo().homedir]) {
    // Node throws if the system doesn't know the user, and returns an empty `HOME` unchanged.
    const home = tryOrNull(ask)
    if (home !== null && isAbsolute(home)) return home
  }
  return null
}

/** @throws QuorateError kind `usage` if there is no home directory. */
export function requireHomeDirectory(): string {
  const home = homeDirectory()
  if (home !== null) return home
  throw usageError(
    "INVALID_OPTIONS",
    "this user has no home directory",
    "specify the directory as `profile`, or set HOME",
  )
}
