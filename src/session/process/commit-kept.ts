/**
 * Commits a response that a refresh worker saved while the profile had no primary process. Acts as
 * the primary process until the response is in the log, and refreshes nothing. Programs that run
 * 0.2.0 load this file by its name.
 */

import { existsSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import type { KeyLocation } from "../../core/base/key-location.ts"
import type { ClusterStatus } from "../../core/ports/coordinator.ts"
import { profileDirectory } from "../../io/machine/profile.ts"
import { sqliteJournal } from "../../io/storage/sqlite-journal.ts"
import { openKey } from "../profile/settings.ts"
import { parentProfile } from "../standby/files.ts"
import { isAnotherConnected } from "../wait-for-status.ts"
import { openSession } from "./open-profile.ts"

const LOOK_MS = 50
const CAUSES_WHEN_STOPPED: readonly (string | null)[] = ["store_failed", "store_full", "outdated"]
const LIFE_MS = 60_000
/** How long to look for another device if the storage witness can't be used, in ms. */
const FIND_DEVICE_MS = 5_000

/**
 * @param members the members file, if the application named one.
 * @param key where the profile's key must be kept.
 */
export async function commitKept(
  path: string,
  members: string | undefined,
  key?: KeyLocation,
): Promise<void> {
  const { courierDb, stateDb } = profileDirectory(path)
  // If the profile was deleted meanwhile, opening it would create it again.
  if (!existsSync(courierDb) || !existsSync(stateDb)) return
  const parent = parentProfile(path)
  // The profile of a standby login is encrypted with its parent's key.
  const known = parent === null ? null : await openKey(profileDirectory(parent), { key })
  const options = { profile: path, cluster: { members }, key }
  const session = await openSession(options, { key: known })
  const journal = sqliteJournal(courierDb)
  try {
    const fromMs = performance.now()
    // The journal deletes a response once it is in the log.
    while (journal.answered().length > 0 && mayCommit(session.status(), performance.now() - fromMs))
      await pause(LOOK_MS)
  } finally {
    journal.close()
    await session.close()
  }
}

/** Returns false if this process should give up the primary role, so that another can take over. */
export function mayCommit(status: ClusterStatus, ageMs: number): boolean {
  if (ageMs >= LIFE_MS || CAUSES_WHEN_STOPPED.includes(status.cause)) return false
  // This process doesn't get the application's environment, which may have the storage's
  // credentials. The application couldn't use them while it is an IPC client of this process.
  const { quorum, storageWitness = "ok" } = status
  const lacksStorage = !quorum && storageWitness !== "ok" && storageWitness !== "pending"
  return !lacksStorage || ageMs < FIND_DEVICE_MS || isAnotherConnected(status)
}
