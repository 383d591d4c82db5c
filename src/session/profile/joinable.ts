/**
 * Decides whether a profile may join a cluster. That replaces its state, so it must hold nothing
 * that could be lost. The answers are final only while the caller holds the profile's lock.
 */

import { existsSync } from "node:fs"

import { QuorateError, tryOrNull } from "../../core/base/errors.ts"
import { classify } from "../../core/oauth/answers/outcome.ts"
import type { AtRestCipher } from "../../core/ports/crypto.ts"
import { isStorageWitness } from "../../core/refresh/state/member-id.ts"
import type { AttemptKey, LogEntry } from "../../core/refresh/types.ts"
import { nodeCrypto } from "../../io/crypto/node-crypto.ts"
import { machineLock } from "../../io/machine/lock.ts"
import type { ProfileDirectory } from "../../io/machine/profile.ts"
import { sqliteJournal } from "../../io/storage/sqlite-journal.ts"
import { sqliteView } from "../../io/storage/sqlite.ts"
import { decodeExchange } from "../../io/wire/exchange.ts"
import { readMark } from "../../member/membership/mark.ts"
import { responseEncryptionContext } from "../../member/refresh-worker/send-request.ts"
import { savedLog } from "./inspect.ts"
import { type Profile, savedProfile } from "./profile.ts"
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

/** True if the profile is a member of a cluster that has more than settings. */
export function isInUse(directory: ProfileDirectory): boolean {
  return hasRecord(directory) && !hasLeft(directory) && !isUntouched(directory)
}

/** @throws QuorateError `ALREADY_INITIALIZED`. */
export function refuseIfInUse(directory: ProfileDirectory): void {
  if (!isInUse(directory)) return
  const message = `${directory.path} already belongs to a cluster`
  throw new QuorateError("ALREADY_INITIALIZED", "usage", message, {
    hint: "choose another `profile`; nothing was changed",
    problem: "has_login",
  })
}

/** @throws QuorateError `ALREADY_INITIALIZED` if the profile's old login still needs it. */
export function refuseIfPending(directory: ProfileDirectory, key: AtRestCipher): void {
  const profile = savedProfile(directory, key)
  const pending = profile && pendingWork(profile)
  if (pending === null) return
  throw new QuorateError("ALREADY_INITIALIZED", "usage", `${directory.path} still has ${pending}`, {
    hint: "keep it for its old login, and choose another `profile`; nothing was changed",
    problem: "old_login_pending",
  })
}

function pendingWork(profile: Profile): string | null {
  const { courierDb, courierLock, stateDb } = profile.directory
  if ((sqliteView(stateDb).readBlob("unended")?.length ?? 0) > 0)
    return "a login that the server hasn't revoked"
  if (!existsSync(courierDb)) return null
  // The lock comes first, because a refresh worker journals its response before it releases it.
  const lock = machineLock(courierLock)
  try {
    if (!lock.tryAcquire()) return "a refresh in progress"
    return hasNewRefreshToken(profile) ? "tokens that the other devices may lack" : null
  } finally {
    lock.close()
  }
}

/**
 * The journal also keeps failures, and the last response of a server that doesn't rotate. A
 * response that can't be read counts as a new token.
 */
function hasNewRefreshToken({ directory, identity, record }: Profile): boolean {
  const isHarmlessResponse = (key: AttemptKey, sealed: Uint8Array): boolean => {
    const exchange = decodeExchange(identity.open(sealed, responseEncryptionContext(key)))
    if (exchange.response === null || exchange.response.status >= 300) return true
    const outcome = classify(exchange, true)
    if (outcome.type !== "granted") return false
    const { refreshToken } = outcome.tokens
    return (
      refreshToken === null || nodeCrypto.lineage(record.clusterId, refreshToken) === key.parent
    )
  }
  const journal = sqliteJournal(directory.courierDb)
  try {
    const responses = journal.answered()
    return responses.some(({ key, sealed }) => !tryOrNull(() => isHarmlessResponse(key, sealed)))
  } finally {
    journal.close()
  }
}
