/**
 * Changes a profile that was set up but never used. A user who mistyped the server or the client
 * can found the profile's cluster again.
 */

import { rmSync } from "node:fs"

import { usageError } from "../core/base/errors.ts"
import type { ProfileDirectory } from "../io/machine/profile.ts"
import type { AtRestCipher } from "../core/ports/crypto.ts"
import { sqliteStorage, sqliteView } from "../io/storage/sqlite.ts"
import type { SessionSettings } from "../io/wire/options/session.ts"
import { isInUse, isUntouched } from "../session/profile/joinable.ts"
import { type Profile, setUp } from "../session/profile/profile.ts"
import { openKey, readRecord } from "../session/profile/settings.ts"

export { isInUse, isUntouched }

/**
 * Founds the profile's cluster again. The profile keeps its keys, and also its name and addresses
 * unless `settings` name others. The caller holds the profile's lock.
 *
 * @throws QuorateError `ALREADY_INITIALIZED` if something would be lost.
 */
export async function recreateCluster(
  directory: ProfileDirectory,
  settings: SessionSettings,
): Promise<Profile> {
  const sealed = await openKey(directory, settings)
  if (!isUntouched(directory)) {
    throw usageError("ALREADY_INITIALIZED", `${directory.path} is now in use`)
  }
  const { identity, record } = readAll(directory, sealed)
  removeStore(directory)
  makeStore(directory, identity)
  return setUp(directory, {
    ...settings,
    name: settings.name ?? record?.name ?? null,
    cluster: { ...settings.cluster, listen: settings.cluster.listen ?? record?.listen ?? null },
  })
}

function readAll(
  { stateDb }: ProfileDirectory,
  sealed: AtRestCipher,
): { identity: Uint8Array | null; record: ReturnType<typeof readRecord> } {
  const view = sqliteView(stateDb)
  return { identity: view.readBlob("identity"), record: readRecord(view, sealed) }
}

/** Makes a store that has nothing but the profile's keys. */
function makeStore({ stateDb }: ProfileDirectory, identity: Uint8Array | null): void {
  if (identity === null) return
  const storage = sqliteStorage(stateDb)
  storage.writeBlob("identity", identity)
  storage.close()
}

/** The caller holds the profile's lock, and no process has the store open. */
function removeStore({ stateDb }: Pick<ProfileDirectory, "stateDb">): void {
  // Delete the database last. Otherwise a new database could find the old one's log beside it.
  for (const end of ["-shm", "-wal", "-journal", ""]) rmSync(`${stateDb}${end}`, { force: true })
}
