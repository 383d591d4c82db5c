/** Gives a finished file its final name, so that no reader ever sees half a file. */

import { closeSync, existsSync, fsyncSync, linkSync, openSync, renameSync } from "node:fs"
import { dirname } from "node:path"

import { errorCodeOrNull } from "../../core/base/errors.ts"
import { removeDraft } from "./remove.ts"

/**
 * The errors of file systems without hard links, such as exFAT and some folders of cloud drives.
 */
const NO_LINKS: ReadonlySet<unknown> = new Set([
  "EISDIR",
  "EINVAL",
  "ENOSYS",
  "ENOTSUP",
  "EOPNOTSUPP",
  "EPERM",
  "UNKNOWN",
])

/**
 * Renames `draft` to `path`, unless `path` exists. In both cases there is no `draft` afterwards.
 *
 * Without hard links, two processes that call this at the same moment can both get true. That is
 * why a process holds the profile's lock while it creates a key or a store.
 *
 * @returns false if `path` exists. That file stays as it is.
 * @throws the system's error for everything else.
 */
export function renameUnlessExists(draft: string, path: string): boolean {
  try {
    linkSync(draft, path)
    return true
  } catch (error) {
    const code = errorCodeOrNull(error)
    if (code === "EEXIST") return false
    if (!NO_LINKS.has(code)) throw error
    if (existsSync(path)) return false
    renameSync(draft, path)
    return true
  } finally {
    removeDraft(draft)
  }
}

/**
 * Writes a file, or the names in a folder, from the system's cache to the disk.
 *
 * @throws the system's error.
 */
export function fsyncPath(path: string, flags = "r"): void {
  const descriptor = openSync(path, flags)
  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

/**
 * Makes sure that the file keeps its name after a power failure. Windows has no such call and
 * doesn't need it.
 *
 * @throws the system's error.
 */
export function fsyncParentDirectory(path: string): void {
  if (process.platform !== "win32") fsyncPath(dirname(path))
}
