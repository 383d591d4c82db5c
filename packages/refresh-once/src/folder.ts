/** Prepares a folder for records, and removes from it what is no longer needed. */

import {
  closeSync,
  existsSync,
  ftruncateSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs"
import { dirname, join } from "node:path"

import { attempt } from "../../../src/core/base/errors.ts"
import { sharedFolder } from "../../../src/io/machine/shared-folder.ts"
import { runTool } from "../../../src/io/machine/system-program.ts"
import { lockFile } from "./file-lock.ts"
import { isOwn, readLocked, recordFolders, sender } from "./record.ts"

const DAY_MS = 86_400_000
/** An answer makes an old refresh token worth something, so it is removed if no program uses it. */
const ANSWER_MS = 14 * DAY_MS
/** Without its first line a record's token would be sent again. It may be valid this long. */
const RECORD_MS = 90 * DAY_MS
const BUSY_MS = 2_000
/** The time of this file is that of the last clean-up. */
const STAMP = ".refresh-once"
const RECORD_NAME = /^[0-9a-f]{40}$/
/** The first line of a record. The folder may also hold the application's own files. */
const RECORD_START = /^\{(?:"(?:ends|sent|at|spent)":[\w.+]+,?)+\}\n/
/** Backup programs leave out a folder with this file (https://bford.info/cachedir). */
const TAG = "CACHEDIR.TAG"
const TAG_TEXT = "Signature: 8a477f597d28d172789f06886806bc55\n"

/** The folders that this process has prepared. */
const prepared = new Set<string>()

/** @throws an error if records in this folder can't protect a login. */
export function prepareFolder(path: string): void {
  mkdirSync(path, { recursive: true, mode: 0o700 })
  if (prepared.has(path)) return
  // A lock on a network drive, or in a folder that is copied, keeps no other machine out.
  if (!isOwn(path) || sharedFolder(path) !== null) throw new Error("not this user's own folder")
  prepared.add(path)
  attempt(() => writeFileSync(join(path, STAMP), "", { flag: "wx", mode: 0o600 }))
  const tag = join(path, TAG)
  // A folder that the application has named may hold files that need a backup.
  if (existsSync(tag) || !recordFolders().includes(path)) return
  attempt(() => writeFileSync(tag, TAG_TEXT, { mode: 0o600 }))
  if (process.platform === "darwin")
    attempt(() => runTool("/usr/bin/tmutil", ["addexclusion", path]))
}

/** Once a day, removes old answers and old records. */
export async function cleanUp(folder: string): Promise<void> {
  const stamp = join(folder, STAMP)
  const now = Date.now()
  const ageMs = (path: string): number => now - statSync(path).mtimeMs
  if (ageMs(stamp) < DAY_MS) return
  utimesSync(stamp, now / 1_000, now / 1_000)
  const old = readdirSync(folder)
    .filter((name) => RECORD_NAME.test(name))
    .map((name) => join(folder, name))
    .filter((path) => (attempt(() => ageMs(path)) ?? 0) > ANSWER_MS)
    .filter((path) => RECORD_START.test(attempt(() => readFileSync(path, "utf8")) ?? ""))
  for (const path of old)
    await changeRecord(path, (descriptor) => {
      // Another process may have used the record while this one was waiting for the lock.
      if (ageMs(path) > RECORD_MS) rmSync(path)
      else if (ageMs(path) > ANSWER_MS) removeAnswer(descriptor)
    })
}

/**
 * Notes that the user has logged out with this refresh token, and removes what was kept for it. If
 * a process with an old copy sent the token, some servers would even end the user's next login.
 */
export async function endLogin(folders: readonly string[], refreshToken: string): Promise<void> {
  for (const [at, folder] of folders.entries()) {
    const path = sender.path(folder, refreshToken)
    if (at === 0) attempt(() => prepareFolder(folder))
    if (at === 0 || existsSync(path))
      await changeRecord(path, (record) => {
        sender.write(record, `${JSON.stringify({ spent: true })}\n`)
        removeAnswer(record)
      })
  }
}

/** Leaves out a record that is in use for longer than a refresh should take. */
async function changeRecord(path: string, change: (descriptor: number) => void): Promise<void> {
  try {
    const descriptor = await lockFile(path, dirname(path), AbortSignal.timeout(BUSY_MS))
    try {
      change(descriptor)
    } finally {
      closeSync(descriptor)
    }
  } catch {
    // The record stays until the next clean-up.
  }
}

/** Keeps the first line, which has no secret. */
function removeAnswer(descriptor: number): void {
  const text = readLocked(descriptor)
  const length = text.indexOf("\n") + 1
  if (length < text.length) ftruncateSync(descriptor, length)
}
