/**
 * Decides whether a profile may join a cluster. That replaces its state, so it must hold nothing
 * that could be lost. The answers are final only while the caller holds the profile's lock.
 */

import { existsSync } from "node:fs"

import { QuorateError } from "../../core/base/errors.ts"
import { isStorageWitness } from "../../core/refresh/state/member-id.ts"
import type { LogEntry } from "../../core/refresh/types.ts"
import { machineLock } from "../../io/machine/lock.ts"
import type { ProfileDirectory } from "../../io/machine/profile.ts"
import { sqliteJournal } from "../../io/storage/sqlite-journal.ts"
import { sqliteView } from "../../io/storage/sqlite.ts"
import { readMark } from "../../member/membership/mark.ts"
import { savedLog } from "./inspect.ts"
import { hasRecord } from "./settings.ts"

/** Entries that a member writes by itself before its first login. */
const HARMLESS: readonly LogEntry["type"][] = ["provider", "keys", "level"]

/**
 * True if the cluster contains nothing but settings: there was no login, and no device has joined.
 * A storage witness is such a setting.
 */
export function isUntouched({ membersFile, stateDb }: ProfileDirectory): boolean {
  const view = sqliteView(stateDb)
  if (existsSync(membersFile) || view.readBlob("admission") !== null) return false
  // The founders of a members file may be in no entry yet.
  const { learners = [], voters = [] } = view.load()?.snapshot.config ?? {}
  const { entries, state } = savedLog({ stateDb })
  const ids = [...voters, ...learners, ...(state?.members.map(({ id }) => id) ?? [])]
  const devices = new Set(ids.filter((id) => !isStorageWitness(id)))
  return devices.size <= 1 && (state?.epoch ?? 0) === 0 && entries.every(isHarmless)
}

function isHarmless(entry: LogEntry | null): boolean {
  if (entry?.type === "admit") return isStorageWitness(entry.member.id)
  return entry !== null && HARMLESS.includes(entry.type)
}

/** True if the member has left its cluster, or knows that it was removed. */
export function hasLeft({ stateDb }: ProfileDirectory): boolean {
  return readMark(sqliteView(stateDb)).type === "removed"
}

/** Returns the error for a profile that can't join, or null if it can. */
export function whyCannotJoin(directory: ProfileDirectory): QuorateError | null {
  if (!hasRecord(directory)) return null
  const { path } = directory
  if (!hasLeft(directory) && !isUntouched(directory)) {
    return new QuorateError(
      "ALREADY_INITIALIZED",
      "usage",
      `${path} already belongs to a cluster`,
      {
        hint: "choose another `profile`; nothing was changed",
        problem: "has_login",
      },
    )
  }
  const pending = pendingWork(directory)
  if (pending === null) return null
  return new QuorateError("ALREADY_INITIALIZED", "usage", `${path} still has ${pending}`, {
    hint: "keep it for its old login, and choose another `profile`; nothing was changed",
    problem: "old_login_pending",
  })
}

function pendingWork({ courierDb, courierLock, stateDb }: ProfileDirectory): string | null {
  if ((sqliteView(stateDb).readBlob("unended")?.length ?? 0) > 0)
    return "a login that the server hasn't revoked"
  if (!existsSync(courierDb)) return null
  // The lock comes first, because a refresh worker journals its response before it releases it.
  const lock = machineLock(courierLock)
  try {
    if (!lock.tryAcquire()) return "a refresh in progress"
    return hasResponses(courierDb) ? "tokens that the other devices may lack" : null
  } finally {
    lock.close()
  }
}

function hasResponses(courierDb: string): boolean {
  const journal = sqliteJournal(courierDb)
  try {
    return journal.answered().length > 0
  } finally {
    journal.close()
  }
}
