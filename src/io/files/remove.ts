/**
 * Deletes files and folders. On Windows before Node 24.13.1, `rmSync` deletes nothing or aborts the
 * process if the path has a non-ASCII letter (nodejs/node#61067), and Electron 40 has such a Node.
 * A missing path is no error.
 */

import { lstatSync, readdirSync, rmdirSync, unlinkSync } from "node:fs"
import { join } from "node:path"

import { errorCodeOrNull } from "../../core/base/errors.ts"
import { retryWhileInUse } from "./in-use.ts"

export function removeFile(path: string): void {
  // On a read-only file system, `unlink` reports EROFS even for a missing file.
  unlessMissing(() => (lstatSync(path), unlinkSync(path)))
}

/**
 * Removes the draft if there is one. A draft that can't be removed stays. It must not be emptied,
 * because after `renameUnlessExists` both names can belong to one file.
 */
export function removeDraft(draft: string): void {
  try {
    retryWhileInUse(() => removeFile(draft))
  } catch {
    // Nothing depends on the removal, so the draft stays.
  }
}

/** Deletes a file, or a folder with its content. It follows no link. */
export function removeTree(path: string): void {
  unlessMissing(() => {
    if (!lstatSync(path).isDirectory()) return unlinkSync(path)
    emptyFolder(path)
    rmdirSync(path)
  })
}

/**
 * Use this for a folder that a process may be watching. On Windows, libuv before 1.53 reports the
 * deletion of such a folder endlessly (nodejs/node#61398).
 */
export function emptyFolder(path: string): void {
  unlessMissing(() => readdirSync(path).forEach((name) => removeTree(join(path, name))))
}

function unlessMissing(work: () => void): void {
  try {
    work()
  } catch (error) {
    if (errorCodeOrNull(error) !== "ENOENT") throw error
  }
}
