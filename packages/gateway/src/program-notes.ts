/**
 * What `adopt` notes about each program, in the folder of the gateway's clients. A note holds no
 * secret. It outlives a client that was revoked, so that the program can still be listed.
 */

import { existsSync, readdirSync, readFileSync, unlinkSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull } from "#base/errors"
import { shownUrl, withUrlAdvice } from "#base/shown-url"
import { shellWord } from "#base/typed"
import { writeDurably } from "#files/change-file"
import { removeFile } from "#files/remove"
import { isJsonObject, parseJson } from "#oauth/json"
import { cliPrefixForProfile, gatewayClientsFolder } from "./user-logins.ts"

const NOTE = ".program."
/** An empty file, from the adoption until the program's first request. */
const UNASKED = ".unasked."
/** The note about the program that has taken the login back. */
const GIVEN_BACK = "given-back"

export interface ProgramNote {
  readonly file: string
  /** Absent until `adopt` has succeeded, and in older notes. */
  readonly adoption?: Adoption | undefined
}

export interface Adoption {
  /** The place of the placeholder in the file. */
  readonly at: string
  /** The options with which `adopt` finds the login in the file again. */
  readonly options: readonly string[]
  /** The URL at which the program has to ask for tokens. */
  readonly tokenUrl: string
  /** The token URLs that `adopt` has written, by their place in the file. */
  readonly urls: Readonly<Record<string, string>>
  /** Names the setting that the user has to change, if `adopt` has written no token URL. */
  readonly setting?: string | undefined
  /** The command that logs the program in at its own server. Absent if it isn't known. */
  readonly loginCommand?: string | undefined
  /**
   * `imported` if quorate's login came from this program, `same-client` if it could have. Absent if
   * a login of the program can't replace quorate's.
   */
  readonly source?: "imported" | "same-client" | undefined
  /**
   * See `hasSpecialValueBare`. Absent if an older release or another device has replaced the
   * program's own refresh token.
   */
  readonly wasSpecialBare?: boolean | undefined
}

export function readNote(clients: string, client: string): ProgramNote | null {
  const text = tryOrNull(() => readFileSync(join(clients, NOTE + client), "utf8"))
  const note = text === null ? null : parseJson(text)
  return isJsonObject(note) ? (note as unknown as ProgramNote) : null
}

export function writeNote(clients: string, client: string, note: ProgramNote): void {
  writeDurably(join(clients, NOTE + client), JSON.stringify(note))
}

export function removeNote(clients: string, client: string): void {
  for (const prefix of [UNASKED, NOTE]) removeFile(join(clients, prefix + client))
}

/** Returns the notes by the name of the program's client, which may have been revoked. */
export function programNotes(clients: string): ReadonlyMap<string, ProgramNote> {
  const names = (tryOrNull(() => readdirSync(clients)) ?? [])
    .filter((name) => name.startsWith(NOTE) && name !== NOTE + GIVEN_BACK)
    .map((name) => name.slice(NOTE.length))
  const notes = names.toSorted().map((name) => [name, readNote(clients, name)] as const)
  return new Map(notes.filter((one): one is [string, ProgramNote] => one[1] !== null))
}

interface GivenBack extends ProgramNote {
  /** The cluster's epoch since then. A later login has another one. */
  readonly epoch: number
}

export function writeLoginReleaseNote(clients: string, note: GivenBack): void {
  writeNote(clients, GIVEN_BACK, note)
}

/** Returns null if no program has ever taken the profile's login back. */
export function readLoginReleaseNote(clients: string): GivenBack | null {
  return readNote(clients, GIVEN_BACK) as GivenBack | null
}

export function awaitFirstRequest(clients: string, client: string): void {
  writeDurably(join(clients, UNASKED + client), "")
}

export function noteRequest(clients: string, client: string): void {
  // A read-only disk must not keep the program from its token.
  if (hasNeverAsked(clients, client)) tryOrNull(() => unlinkSync(join(clients, UNASKED + client)))
}

export function hasNeverAsked(clients: string, client: string): boolean {
  return existsSync(join(clients, UNASKED + client))
}

/** Returns the command that adopts the program again. */
export function adoptCommand(profile: string, { adoption, file }: ProgramNote): string {
  // The query of the gateway's URL has no effect, so the command works without it.
  const options = (adoption?.options ?? []).map((word, at, all) =>
    all[at - 1] === "--gateway" ? word.replace(/\?.*/s, "") : word,
  )
  return `${cliPrefixForProfile(profile)} adopt ${[file, ...options].map(shellWord).join(" ")}`
}

/** Returns the command that logs the program in at its own server, or null if it isn't known. */
export function loginCommandIn({ adoption }: ProgramNote): string | null {
  // An older note may have the user part of the token URL.
  return adoption?.loginCommand?.replace(/(?<=token_url=')[^']*/, shownUrl) ?? null
}

/** Completes a hint that names the token URL which the program had before it was adopted. */
export function withTokenUrlAdvice(hint: string, file: string): string {
  return withUrlAdvice(
    hint,
    `your provider, or from ${file}, where it follows \`before=\` in percent-encoding`,
  )
}

/**
 * Says how a login that came from a program is renewed: in the same way. `quorate login` usually
 * can't do it, because the client is registered with the program's redirect URI, and only the
 * program knows its scope.
 *
 * @returns null if no program of this device can supply the login.
 */
export function programLoginHint(profile: string): string | null {
  const notes = [...programNotes(gatewayClientsFolder(profile)).values()]
  const note =
    notes.find(({ adoption }) => adoption?.source === "imported") ??
    notes.find(({ adoption }) => adoption?.source === "same-client")
  if (note === undefined) return null
  const command = loginCommandIn(note)
  const how = command === null ? ", at its own token URL" : `: \`${command}\``
  return withTokenUrlAdvice(
    `log in with the program${how}. Then run \`${adoptCommand(profile, note)}\``,
    note.file,
  )
}
