/**
 * Reads and writes the logout record. An earlier format has only two epochs, in the blobs `logout`
 * and `withheld`. The record notes the values that it covers, and a blob with another value counts
 * instead of the record.
 */

import { isDeepStrictEqual } from "node:util"

import type { BlobName, BlobReader } from "../../core/ports/storage.ts"
import {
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
  /** The record's blob. */
  readonly stored: StoredLogoutRecord
  /** The epochs in the two blobs of the earlier format. */
  readonly copies: StoredLogoutRecord["copies"]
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
  const stored = (bytes && decodeLogoutRecord(bytes)) ?? NOTHING_STORED
  const { copies: written, ...saved } = stored
  const copies = { logout: readEpoch(storage, "logout"), withheld: readEpoch(storage, "withheld") }
  const estate = storage.readBlob("estate")
  const oldLog = estate?.length ? decodeState(estate) : null
  // The copies have the epochs of the old log until that is carried over.
  const incarnation = oldLog === null ? member.incarnation : (oldLog.incarnation ?? 0)
  const imported = (upTo: Epoch): LoginRange => ({ incarnation, upTo })
  const record = {
    ...saved,
    ...(copies.logout !== written.logout && { ends: imported(copies.logout), revokes: false }),
    ...(copies.withheld !== written.withheld && { withholds: imported(copies.withheld) }),
  }
  return { record: withLogoutOf(oldLog, record, member.self), stored, copies }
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

/** @returns what is stored now, or will be once the disk has room. */
export function writeLogoutRecord(
  store: MemberStore,
  { copies, stored: before }: SavedLogout,
  record: LogoutRecord,
): SavedLogout {
  const stored = { ...record, copies }
  if (!isDeepStrictEqual(stored, before))
    store.writeBlobEventually("logout-record", encodeLogoutRecord(stored))
  return { record, stored, copies }
}

function readEpoch(storage: BlobReader, name: BlobName): Epoch {
  return Number(Buffer.from(storage.readBlob(name) ?? []).toString("utf8")) || 0
}
