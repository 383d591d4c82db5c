/**
 * What this machine knows about one refresh token. Each token has a file of its own:
 *
 * - The first line has no secret. It says what has become of the token.
 * - The second line is the server's answer, encrypted with a key made from the refresh token that
 *   was sent. Only a program that has that token can read it.
 *
 * After a logout, or when the answer is too old, only the first line stays.
 */

import { createDecipheriv } from "node:crypto"
import { fstatSync, lstatSync, readFileSync, readSync } from "node:fs"
import { tmpdir, userInfo } from "node:os"
import { dirname, join } from "node:path"

import { attempt } from "../../../src/core/base/errors.ts"
import { isJsonObject, parseJson } from "../../../src/core/oauth/json.ts"
import { defaultProfileDirectory } from "../../../src/io/machine/profile.ts"
import { type KeptAnswer, load, Sender } from "./sender.ts"

export const sender: Sender = new Sender(load)

export interface TokenRecord {
  /** When the access token ends that came with this refresh token, epoch ms. */
  readonly ends?: number
  /** When this refresh token was last sent, epoch ms. */
  readonly sent?: number
  /** When the answer or the failure came, epoch ms. */
  readonly at?: number
  /**
   * True if the server has replaced this token, or the user has logged out. Never send it again.
   */
  readonly spent?: boolean
  readonly answer?: KeptAnswer | undefined
  /** How often the answer was used long after it came. Each use has added a dot to the file. */
  readonly uses: number
}

/**
 * Returns the folders where records can be, the usual one first. The other one is used while the
 * usual one is full or read-only, or if it isn't on this machine's own disk.
 */
export function recordFolders(wanted?: string): readonly string[] {
  const usual = attempt(() => join(dirname(defaultProfileDirectory()), "refresh-once"))
  const user = process.getuid?.() ?? attempt(() => userInfo().username) ?? "user"
  // `/tmp` is emptied at each start, `/var/tmp` isn't.
  const other = tmpdir() === "/tmp" ? "/var/tmp" : tmpdir()
  const folders = [wanted ?? usual, join(other, `refresh-once-${user}`)].filter(
    (path) => path !== null,
  )
  return folders.filter((path) => attempt(() => isOwn(path)) ?? true)
}

/** False if another user could have written what is in the folder. */
export function isOwn(path: string): boolean {
  const { mode, uid } = lstatSync(path)
  const user = process.getuid?.()
  return user === undefined || ((uid === user || user === 0) && (mode & 0o022) === 0)
}

/** Reads a locked file. On Windows it can't be opened a second time, not even by this process. */
export function readLocked(descriptor: number): string {
  const bytes = Buffer.alloc(fstatSync(descriptor).size)
  return bytes.toString("utf8", 0, readSync(descriptor, bytes, 0, bytes.length, 0))
}

/** @param file a path, or the descriptor of the locked record. */
export function readRecord(file: string | number, refreshToken: string): TokenRecord {
  const read = (): string =>
    typeof file === "number" ? readLocked(file) : readFileSync(file, "utf8")
  const [first = "", second = "", dots = ""] = (attempt(read) ?? "").split("\n")
  const state = parseJson(first)
  const answer = attempt(() => opened(second, refreshToken))
  return {
    ...(isJsonObject(state) && state),
    ...(answer !== null && { answer }),
    uses: dots.length,
  }
}

function opened(text: string, refreshToken: string): KeptAnswer {
  const bytes = Buffer.from(text, "base64")
  const box = createDecipheriv("aes-256-gcm", sender.answerKey(refreshToken), bytes.subarray(0, 12))
  box.setAuthTag(bytes.subarray(-16))
  const plain = Buffer.concat([box.update(bytes.subarray(12, -16)), box.final()])
  return JSON.parse(plain.toString()) as KeptAnswer
}

/** Returns the record that knows most. A refresh token may have one in each folder. */
export function latestRecord(
  files: readonly (string | number)[],
  refreshToken: string,
): TokenRecord & { readonly file: string | number } {
  const records = files.map((file) => ({ ...readRecord(file, refreshToken), file }))
  const found = records.find(({ answer }) => answer?.next !== undefined)
  // A folder may have been unusable for a while, so the token may have been sent from another one.
  const [last = { uses: 0, file: "" }] = records.toSorted((a, b) => (b.sent ?? 0) - (a.sent ?? 0))
  return found ?? records.find(({ spent }) => spent) ?? last
}

/** Returns the newest refresh token that this machine knows in place of an old one. */
export function newestToken(folders: readonly string[], refreshToken: string): string {
  const paths = folders.map((folder) => sender.path(folder, refreshToken))
  const next = latestRecord(paths, refreshToken).answer?.next
  return next === undefined ? refreshToken : newestToken(folders, next)
}
