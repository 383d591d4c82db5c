/**
 * Keeps the programs of a login that other devices have adopted. A program's file may be
 * synchronized between devices, so the gateway of each device has to accept its placeholder.
 *
 * The devices tell each other the digests of the placeholders, encrypted together with the access
 * token. Releases up to 0.4.0 leave them out when they refresh, so each device keeps what it has
 * learned and puts it back. A device's digests are forgotten when it is removed.
 */

import { existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"

import { attempt } from "../../../core/base/errors.ts"
import type { Programs, SharedPrograms } from "../../../core/ports/shared-programs.ts"
import { writeDurably } from "../../files/change-file.ts"
import { readKeyFile } from "./key-file.ts"
import { isMadeWith, placeholderDigest, placeholdersWith } from "./placeholders.ts"
import { KEY_CHARACTERS, programKeysIn } from "./program-keys.ts"

/** The names of the clients that `adopt` makes begin with this. */
export const ADOPTED = "adopted."
/** The file in the folder of the gateway's clients. */
const FILE = ".shared"
/** The most devices, and programs of each, that a token pair names. */
export const ENTRIES_MAX = 16

interface Known {
  /** The key of this device. */
  readonly self: string
  readonly programs: Programs
  /** See `learn` in SharedPrograms. */
  readonly oldKeys: readonly string[]
}

const NOTHING: Known = { self: "", programs: {}, oldKeys: [] }

/** @param clients the folder of the gateway's clients. */
function knownIn(clients: string): Known {
  const file = join(clients, FILE)
  // Usually there is none. Callers wait for this, and an error takes ten times as long.
  if (!existsSync(file)) return NOTHING
  return attempt(() => JSON.parse(readFileSync(file, "utf8")) as Known) ?? NOTHING
}

/** Returns a function that tells whether a program of another device has this placeholder. */
export function othersPlaceholders(clients: string): (placeholder: string) => boolean {
  const { oldKeys, programs, self } = knownIn(clients)
  const { [self]: _, ...others } = programs
  const digests = new Set(Object.values(others).flat())
  return (text) => digests.has(placeholderDigest(text)) || isMadeWith(oldKeys, text)
}

/** True if other devices have adopted programs whose files may be on this device, too. */
export function haveOthersPrograms(clients: string): boolean {
  const { oldKeys, programs, self } = knownIn(clients)
  const others = Object.entries(programs).some(
    ([device, { length }]) => device !== self && length > 0,
  )
  return oldKeys.length > 0 || others
}

/** True if this device has adopted, released or revoked a program since it last told the others. */
export function hasUntoldPrograms(clients: string): boolean {
  const { programs, self } = knownIn(clients)
  return !isDeepStrictEqual(new Set(ownDigests(clients)), new Set(programs[self]))
}

/** The digests of the placeholders that the programs of this device have. */
function ownDigests(clients: string): readonly string[] {
  if (!existsSync(clients)) return []
  const names = attempt(() => readdirSync(clients)) ?? []
  const keys = programKeysIn(clients)
  const placeholders = names
    .filter((name) => name.startsWith(ADOPTED))
    .flatMap((name) => attempt(() => readKeyFile(join(clients, name), KEY_CHARACTERS)) ?? [])
    .map((secret) => placeholdersWith(secret, keys).map(placeholderDigest))
  // Each program's current placeholder comes first, so that those of 0.4.0 can't displace it.
  const current = placeholders.flatMap((digests) => digests.slice(0, 1))
  return [...current, ...placeholders.flatMap((digests) => digests.slice(1))].slice(0, ENTRIES_MAX)
}

/** @param self the key of this device. */
export function sharedPrograms(clients: string, self: string): SharedPrograms {
  return {
    known() {
      const { [self]: told, ...others } = knownIn(clients).programs
      const own = ownDigests(clients)
      // The others only forget the last program if the list says that there is none.
      const isNews = own.length > 0 || told !== undefined
      const all = Object.entries({ ...(isNews && { [self]: own }), ...others })
      return Object.fromEntries(all.slice(0, ENTRIES_MAX))
    },
    learn({ devices, oldKeys, programs }) {
      const before = knownIn(clients)
      const all = Object.entries({ ...before.programs, ...programs })
      const next: Known = {
        self,
        programs: Object.fromEntries(all.filter(([device]) => devices.includes(device))),
        oldKeys: oldKeys === null ? [] : [...new Set([...before.oldKeys, ...oldKeys])],
      }
      if (isDeepStrictEqual({ ...before, self }, next)) return
      // If the disk is full, nothing is lost, because it comes again with the next token.
      attempt(() => {
        mkdirSync(clients, { recursive: true, mode: 0o700 })
        writeDurably(join(clients, FILE), JSON.stringify(next))
      })
    },
  }
}
