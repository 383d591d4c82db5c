/**
 * Changes a file of another program. That program sees either the old text or the new one, unless
 * the file can only be written in place. If the program has written the file in the meantime, its
 * text stays. The file keeps its owner, mode, access list and links.
 */

import { spawnSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import {
  chmodSync,
  chownSync,
  closeSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  renameSync,
  type Stats,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs"

import { errorCodeOrNull } from "../../core/base/errors.ts"
import { retryWhileInUse } from "./in-use.ts"
import { fsyncParentDirectory, fsyncPath } from "./name-draft.ts"
import { removeDraft, removeFile } from "./remove.ts"
import { decodeFile, encodeFile, type TextEncoding } from "./text-encoding.ts"

/**
 * These errors mean that a file can be written but not replaced, because it is mounted into a
 * container by itself, or because its folder is read-only for this user.
 */
const IRREPLACEABLE: ReadonlySet<unknown> = new Set(["EACCES", "EBUSY", "EPERM", "EROFS", "EXDEV"])

/**
 * Replaces the file's text. The new text is on the disk when this returns.
 *
 * A file that can't be replaced is written in place. If that is cut off, the file has the beginning
 * of the new text and the end of the old one: see {@link isTorn}.
 *
 * @param path the real path of the file, not a link to it.
 * @param encoding by default, the one that the file has.
 * @returns false if the file's text is no longer `before`. The file then stays as it is.
 * @throws the system's error.
 */
export function changeFile(
  path: string,
  before: string,
  after: string,
  encoding: TextEncoding = decodeFile(readFileSync(path)).encoding,
): boolean {
  const stat = statSync(path)
  // Write a file with hard links in place. If it were replaced, its other names would keep the old
  // text.
  if (stat.nlink > 1) return overwrite(path, before, after, encoding)
  const draft = draftOf(path)
  try {
    writeDraft(path, stat, encodeFile({ text: after, encoding }))
    if (decodeFile(readFileSync(path), encoding).text !== before) return false
    replaceFile(draft, path)
  } catch (error) {
    if (!IRREPLACEABLE.has(errorCodeOrNull(error))) throw error
    return overwrite(path, before, after, encoding)
  } finally {
    removeDraft(draft)
  }
  fsyncParentDirectory(path)
  return true
}

/**
 * Returns the name of the draft for a file. If a process is killed, its draft stays behind and may
 * contain a refresh token, so look for it under this name.
 */
export function draftOf(path: string): string {
  return `${path}.quorate.new`
}

/**
 * Copies the file with `cp`, because Node can't copy an access list. Other users can't read the
 * draft until its text is complete.
 */
function writeDraft(path: string, { gid, mode, uid }: Stats, text: Uint8Array): void {
  const draft = draftOf(path)
  removeFile(draft)
  const isPosix = process.getuid !== undefined
  const hasList = isPosix && spawnSync("cp", ["-p", path, draft], { stdio: "ignore" }).status === 0
  if (hasList) chmodSync(draft, 0o600)
  // Remove what `cp` has left. If the disk is full, that is a part of the file.
  else removeFile(draft)
  writeFileSync(draft, text, { mode: 0o600, flag: hasList ? "w" : "wx" })
  fsyncPath(draft, "r+")
  if (isPosix && !hasList) chownSync(draft, uid, gid)
  chmodSync(draft, mode)
}

function overwrite(path: string, before: string, after: string, encoding: TextEncoding): boolean {
  const descriptor = openSync(path, "r+")
  try {
    if (decodeFile(readFileSync(descriptor), encoding).text !== before) return false
    const bytes = encodeFile({ text: after, encoding })
    for (let from = 0; from < bytes.length;)
      from += writeSync(descriptor, bytes, from, bytes.length - from, from)
    ftruncateSync(descriptor, bytes.length)
    fsyncSync(descriptor)
    return true
  } finally {
    closeSync(descriptor)
  }
}

/** True if `now` is the result of writing `after` over `before` in place and being cut off. */
export function isTorn(now: string, before: string, after: string): boolean {
  if (now === before || now === after) return false
  let same = 0
  while (same < now.length && now[same] === after[same]) same += 1
  return now.slice(same) === before.slice(same)
}

/**
 * Creates or replaces a file that only this user may open. The content is on the disk when this
 * returns.
 *
 * @throws the system's error.
 */
export function writeDurably(path: string, content: string | Uint8Array): void {
  // Two processes may write the same file at once, so each needs a draft of its own.
  const draft = `${path}.${randomBytes(6).toString("hex")}.new`
  try {
    writeFileSync(draft, content, { mode: 0o600, flush: true })
  } catch (error) {
    removeDraft(draft)
    throw error
  }
  replaceFile(draft, path)
  fsyncParentDirectory(path)
}

/**
 * Renames `draft` to `path` and replaces the file there. If that fails, the draft is removed.
 * @throws the system's error.
 */
export function replaceFile(draft: string, path: string): void {
  try {
    // Try several times, because Windows doesn't replace a file that a reader has open.
    retryWhileInUse(() => renameSync(draft, path))
  } catch (error) {
    removeDraft(draft)
    throw error
  }
}
