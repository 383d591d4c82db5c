/**
 * Erases the login from a profile whose member has left. `member/erase.ts` decides when. Every
 * token in the log, the journal and the storage witness is encrypted to the member's private keys,
 * so those are replaced too. The profile still opens, as a removed member under its old ID.
 */

import { existsSync, readdirSync } from "node:fs"

import { invariant } from "../../../core/base/assert.ts"
import { tryOrNull } from "../../../core/base/errors.ts"
import type { Journal } from "../../../core/ports/refresh-worker.ts"
import type { BlobName } from "../../../core/ports/storage.ts"
import { createIdentity } from "../../../io/crypto/identity.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import type { SqliteStorage } from "../../../io/storage/sqlite.ts"
import { encodeAdmission } from "../../../io/wire/admission.ts"
import type { FirstLog } from "../../profile/setup/first-log.ts"
import type { Profile } from "../../profile/setup/profile.ts"
import { deleteStandbyFiles, hasStandbyFiles, StandbyFiles } from "../../profile/standby/files.ts"

/** All other blobs are deleted, among them the URL and the keys of a storage witness. */
const KEPT: readonly BlobName[] = [
  "genesis",
  "left",
  "place",
  "profile",
  "removed",
  "ticket",
  "was-linked",
]

/** True if an erasure would cut off a gateway's clients, or leave a profile that can't log in. */
export function hasDependents({ gatewayClients, membersFile }: ProfileDirectory): boolean {
  // Adopted programs are clients too. The names of the other files begin with a dot.
  const names = tryOrNull(() => readdirSync(gatewayClients)) ?? []
  return existsSync(membersFile) || names.some((name) => !name.startsWith("."))
}

/**
 * @param state replaces the log and the snapshot.
 * @throws QuorateError kind `store`.
 */
export function eraseProfile(
  { atRest, directory }: Profile,
  { journal, storage }: { readonly journal: Journal; readonly storage: SqliteStorage },
  { contacts, founders, incarnation, self: member }: FirstLog,
  state: Uint8Array,
): void {
  // The store comes last, so that the next start repeats these steps after a crash.
  for (const { key } of journal.answered()) journal.settle(key)
  const hasStandby = hasStandbyFiles(directory.path)
  // The session deletes a standby login that is in use, once it has closed its files.
  if (new StandbyFiles(directory.path, atRest).readBinding()?.id == null)
    tryOrNull(() => deleteStandbyFiles(directory.path))
  const blobs = new Map<BlobName, Uint8Array>([
    ["identity", createIdentity(atRest).sealed],
    // A founder's ID would otherwise follow from its keys.
    ["admission", encodeAdmission({ contacts, founders, incarnation, member })],
  ])
  // If the session is killed before it has deleted them, the next start does it.
  if (hasStandby) blobs.set("old-standby", Uint8Array.of(1))
  for (const name of KEPT) {
    const bytes = storage.readBlob(name)
    if (bytes !== null) blobs.set(name, bytes)
  }
  const persisted = storage.load()
  invariant(persisted !== null, "a member that has left had a log")
  const { entries, hard, snapshot } = persisted
  // A log that ended earlier than before would look restored.
  const { index, term } = entries.at(-1) ?? snapshot
  const { config } = entries.findLast((entry) => entry.type === "config") ?? snapshot
  storage.startOver(blobs, { hard, snapshot: { index, term, config, data: state }, entries: [] })
}
