/**
 * Tells what quorate has written into a token file from the user's own content, which is copied
 * before it is replaced. The profile keeps a note of each file. Members that share a file don't see
 * each other's notes, but they write the same tokens.
 */

import { createHash } from "node:crypto"
import { mkdirSync, readdirSync, readFileSync, unlinkSync } from "node:fs"
import { basename, dirname, join } from "node:path"

import { tryOrNull } from "../core/base/errors.ts"
import { writeDurably } from "../io/files/change-file.ts"

/** The folder in a profile that names the files which were written. */
export const TOKEN_FILE_NOTES_FOLDER = "written-tokens"

const COPY = ".before-quorate-"
/** Another member that writes the same file may be this many tokens behind. */
const RECENT_MAX = 16

export interface TokenFileNote {
  readonly path: string
  /** The SHA-256 of what was written last. */
  readonly digest: string
  /** That of quorate's content before. The note comes first, so the file may still have that. */
  readonly previous?: string | undefined
  /** The {@link timelessDigestOf} the last texts, the newest first. Older notes lack it. */
  readonly recent?: readonly string[] | undefined
}

type Content = string | Uint8Array

const digestOf = (content: Content): string => createHash("sha256").update(content).digest("hex")

/** Leaves out times in Unix seconds, because each member dates the expiry by its own clock. */
const timelessDigestOf = (content: Content): string =>
  digestOf(Buffer.from(content).toString("latin1").replaceAll(UNIX_SECONDS, "0"))
const UNIX_SECONDS = /(?<!\d)\d{10}(?!\d)/g

const notesOf = (profile: string): string => join(profile, TOKEN_FILE_NOTES_FOLDER)

function readNoteFile(name: string): TokenFileNote | null {
  return tryOrNull(() => JSON.parse(readFileSync(name, "utf8")) as TokenFileNote)
}

const noteFileOf = (profile: string, path: string): string =>
  join(notesOf(profile), digestOf(path).slice(0, 16))

export function readNote(profile: string, path: string): TokenFileNote | null {
  return readNoteFile(noteFileOf(profile, path))
}

export function allNotes(profile: string): readonly TokenFileNote[] {
  const names = tryOrNull(() => readdirSync(notesOf(profile))) ?? []
  return names.flatMap((name) => readNoteFile(join(notesOf(profile), name)) ?? [])
}

/** Returns the note for a file that is about to get the text. */
export function nextNote(profile: string, path: string, text: string): TokenFileNote {
  const recent = new Set([timelessDigestOf(text), ...(readNote(profile, path)?.recent ?? [])])
  return { path, digest: digestOf(text), recent: [...recent].slice(0, RECENT_MAX) }
}

/** @param present what the file has now, if that is quorate's. */
export function writeNote(profile: string, note: TokenFileNote, present?: Content): void {
  const previous = present === undefined ? undefined : digestOf(present)
  mkdirSync(notesOf(profile), { recursive: true, mode: 0o700 })
  writeDurably(noteFileOf(profile, note.path), JSON.stringify({ ...note, previous }))
}

export function isOwn(note: TokenFileNote | null, content: Content): boolean {
  if (note === null) return false
  const { digest, previous, recent = [] } = note
  return (
    [digest, previous].includes(digestOf(content)) || recent.includes(timelessDigestOf(content))
  )
}

/**
 * The name depends on the content, so a repeated attempt makes no second copy, and a later copy
 * replaces no earlier one.
 */
export function copyNameOf(path: string, content: Content): string {
  return basename(path) + COPY + digestOf(content).slice(0, 12)
}

/** A member that lags behind takes a token that it hasn't seen for the user's content. */
export function removeCopiesOfOwn(profile: string, note: TokenFileNote | null): void {
  if (note === null) return
  for (const folder of [dirname(note.path), profile])
    for (const name of tryOrNull(() => readdirSync(folder)) ?? []) {
      if (!name.startsWith(basename(note.path) + COPY)) continue
      const copy = join(folder, name)
      tryOrNull(() => isOwn(note, readFileSync(copy)) && unlinkSync(copy))
    }
}
