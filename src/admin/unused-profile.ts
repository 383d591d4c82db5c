/**
 * Changes a profile that was set up but never used. A user who mistyped the server or the client
 * can found the profile's cluster again, or join another cluster with a ticket. Decides when
 * nothing can be lost, because nobody has logged in or joined yet.
 */

import { existsSync, renameSync, rmSync } from "node:fs"

import { usageError } from "../core/base/errors.ts"
import type { LogEntry } from "../core/refresh/types.ts"
import type { ProfileDirectory } from "../io/machine/profile.ts"
import type { AtRestCipher } from "../core/ports/crypto.ts"
import { sqliteStorage, sqliteView } from "../io/storage/sqlite.ts"
import type { SessionSettings } from "../io/wire/options/session.ts"
import { savedLog } from "../session/profile/inspect.ts"
import { hostLock, type Profile, setUp } from "../session/profile/profile.ts"
import { hasRecord, openKey, readRecord } from "../session/profile/settings.ts"

/** Entries that a member writes by itself before its first login. */
const HARMLESS: readonly LogEntry["type"][] = ["provider", "keys", "level"]

/**
 * True if the cluster contains nothing but settings: there was no login, and no device has joined.
 */
export function isUntouched({ membersFile, stateDb }: ProfileDirectory): boolean {
  if (existsSync(membersFile) || sqliteView(stateDb).readBlob("admission") !== null) return false
  const { entries, state } = savedLog({ stateDb })
  if (state !== null && (state.epoch > 0 || state.members.length > 1)) return false
  return entries.every((entry) => entry !== null && HARMLESS.includes(entry.type))
}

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

/**
 * Moves an unused profile's store away, so that the profile can join a cluster with a ticket. If
 * the ticket is rejected, the store comes back. The profile keeps its keys, because a ticket admits
 * only one device. If the response was lost, the same ticket works again only with the same keys.
 *
 * @returns a function to call at the end, with true if the profile has a new store. Null if there
 *   is no store, or if it contains more than settings.
 */
export function moveUnusedStoreAside(
  directory: ProfileDirectory,
): ((isReplaced: boolean) => void) | null {
  if (!hasRecord(directory) || !isUntouched(directory)) return null
  const { stateDb } = directory
  const move = (from: string, to: string): void => {
    rmSync(`${from}-shm`, { force: true })
    // Move the database last, as in `removeStore`.
    for (const end of ["-wal", ""]) {
      if (existsSync(`${from}${end}`)) renameSync(`${from}${end}`, `${to}${end}`)
    }
  }
  const aside = `${stateDb}.before`
  const lock = hostLock(directory)
  try {
    const identity = sqliteView(stateDb).readBlob("identity")
    move(stateDb, aside)
    makeStore(directory, identity)
  } finally {
    lock.close()
  }
  return (isReplaced) => {
    if (!isReplaced) {
      removeStore(directory)
      move(aside, stateDb)
    }
    removeStore({ stateDb: aside })
  }
}

/** The caller holds the profile's lock, and no process has the store open. */
export function removeStore({ stateDb }: Pick<ProfileDirectory, "stateDb">): void {
  // Delete the database last. Otherwise a new database could find the old one's log beside it.
  for (const end of ["-shm", "-wal", "-journal", ""]) rmSync(`${stateDb}${end}`, { force: true })
}
