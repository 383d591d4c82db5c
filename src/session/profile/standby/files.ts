/**
 * The files of a standby login inside a profile. `quorate token` loads this, so it imports little.
 *
 * - `standby.binding`: the {@link Binding}. A profile without this file has no standby login.
 * - `standby/selection`: the {@link Selection}.
 * - `standby/finding`: the {@link GrantFinding}.
 * - `standby/ID/`: the standby login's own profile.
 *
 * All of them are encrypted with the key of the parent profile. Older releases ignore them.
 */

import { existsSync, mkdirSync, readFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"

import { tryOrNull } from "../../../core/base/errors.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { GrantFinding } from "../../../core/oauth/grant-finding.ts"
import type { BlobReader, BlobStore } from "../../../core/ports/storage.ts"
import { writeDurably } from "../../../io/files/change-file.ts"
import { removeFile, removeTree } from "../../../io/files/remove.ts"
import type { Binding, Selection } from "./types.ts"

export const BINDING_FILE = "standby.binding"
export const STANDBY_FOLDER = "standby"
const SELECTION_FILE = `${STANDBY_FOLDER}/selection`
const FINDING_FILE = `${STANDBY_FOLDER}/finding`

export function isStandbyId(name: string): boolean {
  return /^[0-9a-f]{8}$/.test(name)
}

export function standbyProfile(parent: string, id: string): string {
  return join(parent, STANDBY_FOLDER, id)
}

/** Returns the profile that a standby login's profile belongs to, or null for any other profile. */
export function parentProfile(path: string): string | null {
  const parent = dirname(dirname(path))
  const isStandby = isStandbyId(basename(path)) && basename(dirname(path)) === STANDBY_FOLDER
  return isStandby && existsSync(join(parent, BINDING_FILE)) ? parent : null
}

/** The binding goes first, because no standby login is used without it. */
export function deleteStandbyFiles(profile: string): void {
  for (const name of [BINDING_FILE, STANDBY_FOLDER]) removeTree(join(profile, name))
}

export function hasStandbyFiles(profile: string): boolean {
  return [BINDING_FILE, STANDBY_FOLDER].some((name) => existsSync(join(profile, name)))
}

/** True if the standby login was given up with the profile's last cluster, but isn't deleted yet. */
export function hasOldStandby(storage: BlobReader): boolean {
  return (storage.readBlob("old-standby")?.length ?? 0) > 0
}

/** Call this with the profile's lock, before a member runs. */
export function deleteOldStandby(profile: string, storage: BlobStore): void {
  if (!hasOldStandby(storage)) return
  for (const name of [BINDING_FILE, SELECTION_FILE, FINDING_FILE]) removeFile(join(profile, name))
  // Windows deletes no file that another process has open. Without a binding it is never used.
  tryOrNull(() => deleteStandbyFiles(profile))
  storage.writeBlob("old-standby", new Uint8Array())
}

export class StandbyFiles {
  readonly #profile: string
  readonly #key: AtRestCipher

  constructor(profile: string, key: AtRestCipher) {
    this.#profile = profile
    this.#key = key
  }

  readBinding(): Binding | null {
    return this.#read(BINDING_FILE) as Binding | null
  }

  writeBinding(binding: Binding): void {
    this.#write(BINDING_FILE, binding)
  }

  readSelection(): Selection | null {
    return this.#read(SELECTION_FILE) as Selection | null
  }

  writeSelection(selection: Selection): void {
    this.#write(SELECTION_FILE, selection)
  }

  readFinding(): GrantFinding | null {
    return this.#read(FINDING_FILE) as GrantFinding | null
  }

  writeFinding(finding: GrantFinding): void {
    this.#write(FINDING_FILE, finding)
  }

  /** A file that this key can't decrypt was left behind when an older release reset the profile. */
  #read(name: string): unknown {
    const path = join(this.#profile, name)
    if (!existsSync(path)) return null
    const plain = tryOrNull(() => this.#key.open(readFileSync(path), name))
    return plain && JSON.parse(Buffer.from(plain).toString("utf8"))
  }

  #write(name: string, value: object): void {
    const folder = join(this.#profile, STANDBY_FOLDER)
    if (!existsSync(folder)) tryOrNull(() => mkdirSync(folder, { mode: 0o700 }))
    const sealed = this.#key.seal(Buffer.from(JSON.stringify(value), "utf8"), name)
    writeDurably(join(this.#profile, name), sealed)
  }
}
