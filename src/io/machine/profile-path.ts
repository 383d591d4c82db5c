/** Expands `~/` in the path of a profile, which no shell does for an application. */

import { existsSync } from "node:fs"
import { join } from "node:path"

import { requireHomeDirectory } from "./home.ts"
import { profileDirectory } from "./profile.ts"
import { isWindows } from "./windows/access.ts"

/**
 * An existing profile below a folder with the name `~` in the working directory stays in use,
 * because it has the login.
 *
 * @throws QuorateError `INVALID_OPTIONS` if there is no home directory.
 */
export function expandProfilePath(path: string): string {
  if (!path.startsWith("~/") && !(isWindows() && path.startsWith("~\\"))) return path
  return existsSync(profileDirectory(path).stateDb)
    ? path
    : join(requireHomeDirectory(), path.slice(2))
}

/** Leaves invalid options as they are, for the check that reports them. */
export function withProfilePath<T extends { readonly profile: string }>(options: T): T {
  const { profile } = Object(options) as { readonly profile?: unknown }
  if (typeof profile !== "string") return options
  const path = expandProfilePath(profile)
  return path === profile ? options : { ...options, profile: path }
}
