/**
 * Replaces a profile's cluster, because it joins another or founds its own after leaving. One
 * transaction does that, so a crash leaves the old profile or the new one.
 */

import { join } from "node:path"

import { equalBytes } from "../../../core/base/bytes.ts"
import { tryOrNull } from "../../../core/base/errors.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { ProfileChange } from "../../../core/ports/profile-change.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import { isStillThatLogin } from "../../../core/status/login-name.ts"
import { writeDurably } from "../../../io/files/change-file.ts"
import { emptyFolder, removeFile } from "../../../io/files/remove.ts"
import { withdrawTickets } from "../../../io/machine/open-tickets.ts"
import {
  ASKED_FILE,
  CLUSTERS_FILE,
  earlierClusters,
  type ProfileDirectory,
} from "../../../io/machine/profile.ts"
import { type SqliteStorage, sqliteView } from "../../../io/storage/sqlite.ts"
import { loadOrCreateIdentity } from "../setup/profile.ts"
import { deleteOldStandby, hasStandbyFiles } from "../standby/files.ts"
import {
  forgetResponses,
  hasLeft,
  refuseIfInUse,
  refuseIfNeeded,
  savedLoginName,
  wasUsed,
} from "./joinable.ts"

/**
 * The answer is final only while the caller holds the profile's lock, and no member runs.
 *
 * @returns false if the change has been made.
 * @throws QuorateError `ALREADY_INITIALIZED` if something would be lost.
 */
export async function checkChange(
  directory: ProfileDirectory,
  key: AtRestCipher,
  change: ProfileChange,
): Promise<boolean> {
  if (isMade(directory, change)) return false
  const { isCutOff, login } = change
  const isAgreed = login === undefined || isStillThatLogin(login, savedLoginName(directory))
  const discardsLogin = change.discardsLogin && isAgreed
  refuseIfInUse(directory, discardsLogin, isCutOff)
  await refuseIfNeeded(directory, key, discardsLogin)
  return true
}

function isMade(directory: ProfileDirectory, { blobs, step }: ProfileChange): boolean {
  if (step !== "join") return step === "found" && !hasLeft(directory)
  const view = sqliteView(directory.stateDb)
  // The new member may have changed the other blobs.
  return blobs
    .filter(({ name }) => name === "identity" || name === "ticket")
    .every(({ bytes, name }) => equalBytes(view.readBlob(name) ?? new Uint8Array(), bytes))
}

/**
 * Saves the identity with which the profile joins. It stays the same until then, so that a ticket
 * whose response was lost works again.
 */
export function saveNextIdentity(storage: Storage, key: AtRestCipher): void {
  // The old member may be running, and its keys may be stolen or in use on a copy of this disk.
  loadOrCreateIdentity(storage, key, storage.readBlob("profile") ? "next-identity" : "identity")
}

/** Call this after {@link checkChange}, with the profile's lock and without a member. */
export function startOver(
  directory: ProfileDirectory,
  storage: SqliteStorage,
  { blobs, step }: Omit<ProfileChange, "discardsLogin">,
): void {
  // The store comes after these, so that a crash leaves nothing old in a new cluster.
  if (wasUsed(directory))
    writeDurably(join(directory.path, CLUSTERS_FILE), String(earlierClusters(directory.path) + 1))
  removeFile(join(directory.path, ASKED_FILE))
  if (step === "found") {
    emptyFolder(directory.gatewayClients)
    withdrawTickets(directory.path)
  }
  const content = new Map(blobs.map(({ bytes, name }) => [name, bytes]))
  // The standby login is given up in this transaction too, although it has files of its own.
  if (hasStandbyFiles(directory.path)) content.set("old-standby", Uint8Array.of(1))
  // This also deletes the record of a logout, which would end the new cluster's login.
  storage.startOver(content)
  // If this fails, the profile's next start does it.
  tryOrNull(() => deleteOldStandby(directory.path, storage))
  // Not earlier, because the old profile may have its only valid token there.
  forgetResponses(directory)
}
