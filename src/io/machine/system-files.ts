/**
 * Reads the files in which a Unix system describes itself, such as those in `/etc` and `/proc`.
 *
 * On Windows such a path is relative to the drive of the working directory. Any user may create
 * `C:\etc`, and a program that was started from WSL would read that Linux's files. Two processes of
 * one machine could then disagree about which machine they are on.
 */

import { readFileSync } from "node:fs"
import { sep } from "node:path"

import { tryOrNull } from "../../core/base/errors.ts"

/** True if a path that begins with `/` means the same file in every working directory. */
export const hasUnixPaths = (): boolean => sep === "/"

/** Returns the trimmed text. Null if it can't be read, and always on Windows. */
export function readSystemFile(path: string): string | null {
  return hasUnixPaths() ? tryOrNull(() => readFileSync(path, "utf8").trim()) : null
}
