/**
 * Reads and writes the logout record. Releases up to 0.8.0 know only the blobs `logout` and
 * `withheld`, so these get a copy of the record's epochs. If a copy has changed since, such a
 * release has used the profile, and the copy counts.
 */

import { isDeepStrictEqual } from "node:util"

import type { BlobName, BlobReader } from "../../core/ports/storage.ts"
import {
  lastEpochOf,
  type LoginRange,
  type LogoutRecord,
  NO_LOGOUT,
  withLogout,
} from "../../core/refresh/logout-record.ts"
import { findMemberWithSameKey } from "../../core/refresh/state/members.ts"
import type { ClusterState, Epoch, MemberId } from "../../core/refresh/types.ts"
import { decodeState } from "../../io/wire/entries.ts"
import {
  decodeLogoutRecord,
  encodeLogoutRecord,
  type StoredLogoutRecord,
} from "../../io/wire/logout-record.ts"
import type { MemberStore } from "../store.ts"

export interface SavedLogout {
  readonly record: LogoutRecord
  /** The record's blob, with the copies as they are now. */
  readonly stored: StoredLogoutRecord
}

const NOTHING_STORED: StoredLogoutRecord = { ...NO_LOGOUT, copies: { logout: 0, withheld: 0 } }

/**
 * @param member.incarnation that of the member's log.
 * @throws QuorateError kind `store`.
 */
export function readLogoutRecord(
  storage: BlobReader,
  member: { readonly self: MemberId; readonly incarnation: number },
): SavedLogout {
  const bytes = storage.readBlob("logout-record")
  const { copies: written, ...saved } = (bytes && decodeLogoutRecord(bytes)) ?? NOTHING_STORED
  const copies = { logout: readEpoch(storage, "logout"), withheld: readEpoch(storage, "withheld") }
  const estate = storage.readBlob("estate")
  const oldLog = estate?.length ? decodeState(estate) : null
  // The copies have the epochs of the old log until the old release has carried that over.
  const incarnation = oldLog === null ? member.incarnation : (oldLog.incarnation ?? 0)
  const imported = (upTo: Epoch): LoginRange => ({ incarnation, upTo })
  const record = {
    ...saved,
    ...(copies.logout !== written.logout && { ends: imported(copies.logout), revokes: false }),
    ...(copies.withheld !== written.withheld && { withholds: imported(copies.withheld) }),
  }
  return { record: withLogoutOf(oldLog, record, member.self), stored: { ...saved, copies } }
}

/** If a log that was given up ends with a logout, the recovered log may lack that logout. */
function withLogoutOf(
  oldLog: ClusterState | null,
  record: LogoutRecord,
  self: MemberId,
): LogoutRecord {
  if (oldLog?.pair !== null || record.ends.incarnation > (oldLog.incarnation ?? 0)) return record
  if (findMemberWithSameKey(oldLog, self)?.capability !== "full") return record
  return withLogout(record, oldLog, { epoch: oldLog.epoch - 1, revokes: false })
}

/**
 * Writes the blobs that differ from `before`. The copies come first, so that a crash in between
 * looks like the use of an old release, and loses no logout.
 *
 * @returns what is stored now, or will be once the disk has room.
 */
export function writeLogoutRecord(
  store: MemberStore,
  before: StoredLogoutRecord,
  record: LogoutRecord,
  state: ClusterState,
): StoredLogoutRecord {
  const copies = {
    logout: lastEpochOf(record.ends, state),
    withheld: lastEpochOf(record.withholds, state),
  }
  const stored = { ...record, copies }
  if (isDeepStrictEqual(stored, before)) return before
  for (const name of ["withheld", "logout"] as const)
    if (copies[name] !== before.copies[name])
      store.writeBlobEventually(name, Buffer.from(String(copies[name]), "utf8"))
  store.writeBlobEventually("logout-record", encodeLogoutRecord(stored))
  return stored
}

function readEpoch(storage: BlobReader, name: BlobName): Epoch {
  return Number(Buffer.from(storage.readBlob(name) ?? []).toString("utf8")) || 0
}
