/**
 * Keeps the programs of a login that other devices have adopted. A program's file may be
 * synchronized between devices, so the gateway of each device has to accept its placeholder.
 *
 * The devices tell each other the digests of the placeholders, encrypted together with the access
 * token. A stored pair may lack them, so each device keeps what it has learned and puts it back. A
 * device's digests are forgotten when it is removed.
 *
 * Any device may revoke any program. It adds the placeholder's ID to its own list, behind a mark
 * that no digest has.
 */

import { existsSync, mkdirSync, readdirSync, readFileSync, unlinkSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"

import { tryOrNull } from "../../../core/base/errors.ts"
import type { PlaceholdersByDevice, SharedPrograms } from "../../../core/ports/shared-programs.ts"
import { writeDurably } from "../../files/change-file.ts"
import { allPlaceholdersForSecret, isMadeWithSharedKey } from "./shared-key-placeholders.ts"
import { readKeyFile } from "./key-file.ts"
import { placeholderDigest, placeholderId } from "./placeholders.ts"
import { KEY_CHARACTERS, readProgramKeys } from "./program-keys.ts"
import { announcedRevocations, revokePlaceholder } from "./revoked-placeholders.ts"
import { tryOrLog } from "../log.ts"

/** The names of the clients that `adopt` makes begin with this. */
export const ADOPTED_CLIENT_PREFIX = "adopted."
/** The file in the folder of the gateway's clients. */
const FILE = ".shared"
/** The most devices that a token pair names, and the most programs and revocations of each. */
export const ENTRIES_MAX = 16
const REVOKED_MARK = "!"
/** How many revocations a device remembers after they have left the lists. */
const REVOKED_MAX = 1_024

interface Known {
  /** The key of this device. */
  readonly self: string
  readonly programs: PlaceholdersByDevice
  /** See `learn` in SharedPrograms. */
  readonly oldKeys: readonly string[]
  /** The IDs of the placeholders that any device has revoked. Absent if there are none. */
  readonly revoked?: readonly string[]
}

const NOTHING: Known = { self: "", programs: {}, oldKeys: [] }

/** @param clients the folder of the gateway's clients. */
function knownIn(clients: string): Known {
  const file = join(clients, FILE)
  // Usually there is none. Callers wait for this, and an error takes ten times as long.
  if (!existsSync(file)) return NOTHING
  return (
    tryOrLog(
      "cannot read the shared programs",
      () => JSON.parse(readFileSync(file, "utf8")) as Known,
    ) ?? NOTHING
  )
}

/** Returns a function that tells whether a program of another device has this placeholder. */
export function remotePlaceholderMatcher(clients: string): (placeholder: string) => boolean {
  const { oldKeys, programs, self } = knownIn(clients)
  const { [self]: _, ...others } = programs
  const digests = new Set(Object.values(others).flat())
  return (text) => digests.has(placeholderDigest(text)) || isMadeWithSharedKey(oldKeys, text)
}

/** Returns the IDs of the placeholders that this device knows to be revoked on all devices. */
export function sharedRevocations(clients: string): ReadonlySet<string> {
  return new Set(knownIn(clients).revoked)
}

/** True if a program of another device may have a placeholder with this ID. */
export function isRemotePlaceholderId(clients: string, id: string): boolean {
  const { oldKeys, programs, self } = knownIn(clients)
  const { [self]: _, ...others } = programs
  // No list names the IDs of shared-key placeholders.
  const isOld = oldKeys.length > 0 && /^[0-9a-f]{16}$/.test(id)
  return isOld || Object.values(others).flat().includes(id)
}

const isRevocation = (entry: unknown): entry is string =>
  typeof entry === "string" && entry.startsWith(REVOKED_MARK)

/** True if other devices have adopted programs whose files may be on this device, too. */
export function hasRemoteAdoptedPrograms(clients: string): boolean {
  const { oldKeys, programs, self } = knownIn(clients)
  const others = Object.entries(programs).some(
    ([device, entries]) => device !== self && !entries.every(isRevocation),
  )
  return oldKeys.length > 0 || others
}

/** True if this device has adopted, released or revoked a program since it last told the others. */
export function hasUnannouncedPrograms(clients: string): boolean {
  const { programs, self } = knownIn(clients)
  return !isDeepStrictEqual(new Set(ownEntries(clients)), new Set(programs[self]))
}

interface OwnProgram {
  /** The file with the secret of the program's client. */
  readonly path: string
  /** The current one comes first. */
  readonly placeholders: readonly string[]
}

function ownPrograms(clients: string): readonly OwnProgram[] {
  if (!existsSync(clients)) return []
  const names = tryOrNull(() => readdirSync(clients)) ?? []
  const keys = readProgramKeys(clients)
  return names
    .filter((name) => name.startsWith(ADOPTED_CLIENT_PREFIX))
    .flatMap((name) => {
      const path = join(clients, name)
      const secret = tryOrLog("cannot read a program's key", () =>
        readKeyFile(path, KEY_CHARACTERS),
      )
      return secret === null ? [] : [{ path, placeholders: allPlaceholdersForSecret(secret, keys) }]
    })
}

/**
 * Removes the clients of the programs that another device has revoked. Otherwise adopting such a
 * program again would give it the revoked placeholder.
 */
function removeRevokedPrograms(clients: string, revoked: readonly string[]): void {
  for (const { path, placeholders } of ownPrograms(clients)) {
    const ids = placeholders.map(placeholderId)
    if (!ids.some((id) => revoked.includes(id))) continue
    // On a full disk the client must still be removed.
    for (const id of ids)
      tryOrLog("cannot revoke a placeholder", () => revokePlaceholder(clients, id, true))
    tryOrLog("cannot remove a revoked program", () => unlinkSync(path))
  }
}

/** This device's list: the digests of its programs' placeholders, and its newest revocations. */
function ownEntries(clients: string): readonly string[] {
  const revoked = announcedRevocations(clients).slice(0, ENTRIES_MAX)
  return [...ownDigests(clients), ...revoked.map((id) => REVOKED_MARK + id)]
}

function ownDigests(clients: string): readonly string[] {
  const placeholders = ownPrograms(clients).map((one) => one.placeholders.map(placeholderDigest))
  // Each program's current placeholder comes first, so that shared-key ones can't displace it.
  const current = placeholders.flatMap((digests) => digests.slice(0, 1))
  return [...current, ...placeholders.flatMap((digests) => digests.slice(1))].slice(0, ENTRIES_MAX)
}

/** @param self the key of this device. */
export function sharedPrograms(clients: string, self: string): SharedPrograms {
  return {
    known() {
      const { programs, revoked = [] } = knownIn(clients)
      const { [self]: told, ...others } = programs
      const own = ownEntries(clients)
      // The others only forget the last program if the list says that there is none.
      const isNews = own.length > 0 || told !== undefined
      const all = Object.entries({ ...(isNews && { [self]: own }), ...others })
      // A revoked program's digest also leaves its device's list.
      const gone = new Set([...revoked, ...announcedRevocations(clients)])
      return Object.fromEntries(
        all
          .slice(0, ENTRIES_MAX)
          .map(([device, entries]) => [device, entries.filter((entry) => !gone.has(entry))]),
      )
    },
    learn({ devices, oldKeys, programs }) {
      const before = knownIn(clients)
      const all = Object.entries({ ...before.programs, ...programs })
      const heard = Object.values(programs).flat().filter(isRevocation)
      const ids = heard.map((entry) => entry.slice(REVOKED_MARK.length))
      const revoked = [...new Set([...(before.revoked ?? []), ...ids])].slice(-REVOKED_MAX)
      if (revoked.length > 0) removeRevokedPrograms(clients, revoked)
      const next: Known = {
        self,
        programs: Object.fromEntries(all.filter(([device]) => devices.includes(device))),
        oldKeys: oldKeys === null ? [] : [...new Set([...before.oldKeys, ...oldKeys])],
        ...(revoked.length > 0 && { revoked }),
      }
      if (isDeepStrictEqual({ ...before, self }, next)) return
      // If the disk is full, nothing is lost, because it comes again with the next token.
      tryOrLog("cannot save the shared programs", () => {
        mkdirSync(clients, { recursive: true, mode: 0o700 })
        writeDurably(join(clients, FILE), JSON.stringify(next))
      })
    },
  }
}
