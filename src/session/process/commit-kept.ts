/**
 * The committer: opens a profile whose primary process has ended in the middle of a refresh, and
 * keeps it open until the refresh lock is released. The member then does what it does after any
 * restart: it commits the journal's response, or reports that nothing was sent. The committer asks
 * for no token. Programs that run 0.2.0 load this file by its name.
 */

import { existsSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import type { KeyLocation } from "../../core/base/key-location.ts"
import type { ClusterStatus } from "../../core/ports/coordinator.ts"
import { type ProfileDirectory, profileDirectory } from "../../io/machine/profile.ts"
import { sqliteJournal } from "../../io/storage/sqlite-journal.ts"
import { openKey } from "../profile/settings.ts"
import { parentProfile } from "../standby/files.ts"
import type { Session } from "../types.ts"
import { isAnotherConnected } from "../status/wait-for-status.ts"
import { openSession } from "./open-profile.ts"

const LOOK_MS = 50
const CAUSES_WHEN_STOPPED: readonly (string | null)[] = [
  "store_failed",
  "store_full",
  "outdated",
  "removed",
]
/** The longest time for which the profile stays open at once, in ms. */
const LIFE_MS = 60_000
/** A quorum of devices has committed every response within this time, in ms. */
const COMMIT_MS = 3_000
/** How long to look for another device if no storage witness can be used, in ms. */
const FIND_DEVICE_MS = 5_000
/**
 * Without a quorum, the profile is closed and opened again with this backoff, in ms. Meanwhile the
 * application can become the primary process, with its own options and environment.
 */
const RETRY_MS = { min: 2_000, max: 15_000, total: 600_000 }

/**
 * @param members the members file, if the application named one.
 * @param key where the profile's key must be kept.
 */
export async function commitKept(
  path: string,
  members: string | undefined,
  key?: KeyLocation,
): Promise<void> {
  const directory = profileDirectory(path)
  // If the profile was deleted meanwhile, opening it would create it again.
  const exists = (): boolean => existsSync(directory.courierDb) && existsSync(directory.stateDb)
  if (!exists()) return
  // The profile of a standby login is encrypted with its parent's key.
  const known = await openKey(profileDirectory(parentProfile(path) ?? path), { key })
  // The application's own options are unknown, so these are the ones that send least.
  const cluster = { members }
  const options = { profile: path, cluster, key, idleLimitMs: 0, lastResort: "ask" } as const
  const endsAtMs = performance.now() + RETRY_MS.total
  for (
    let pauseMs: number = RETRY_MS.min;
    exists();
    pauseMs = Math.min(2 * pauseMs, RETRY_MS.max)
  ) {
    const { cause } = await commitAndClose(await openSession(options, { key: known }), directory)
    if (CAUSES_WHEN_STOPPED.includes(cause) || performance.now() >= endsAtMs) return
    if (await waitUntilGone(directory.lockMarker, pauseMs)) return
  }
}

/** @returns the last status. */
async function commitAndClose(
  session: Session,
  { courierDb, lockMarker }: ProfileDirectory,
): Promise<ClusterStatus> {
  const journal = sqliteJournal(courierDb)
  try {
    const fromMs = performance.now()
    for (let unsettledAtMs = fromMs; ; await pause(LOOK_MS)) {
      const [status, nowMs] = [session.status(), performance.now()]
      if (!status.quorum || status.storageWitness !== undefined) unsettledAtMs = nowMs
      // The journal deletes a response once it is in the log, but keeps one without tokens.
      const hasResponse = journal.answered().length > 0 && nowMs - unsettledAtMs < COMMIT_MS
      const hasLock = existsSync(lockMarker) && mayFindQuorum(status, nowMs - fromMs)
      if (!(hasResponse || hasLock) || !mayCommit(status, nowMs - fromMs)) return status
    }
  } finally {
    journal.close()
    await session.close()
  }
}

/** Returns false if the file is still there after `ms`. */
async function waitUntilGone(path: string, ms: number): Promise<boolean> {
  for (const endsAtMs = performance.now() + ms; existsSync(path); await pause(10 * LOOK_MS))
    if (performance.now() >= endsAtMs) return false
  return true
}

function mayFindQuorum(status: ClusterStatus, ageMs: number): boolean {
  const { quorum, storageWitness } = status
  const hasStorage = storageWitness === "ok" || storageWitness === "pending"
  return quorum || hasStorage || ageMs < FIND_DEVICE_MS || isAnotherConnected(status)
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
