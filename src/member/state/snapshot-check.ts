/**
 * Rejects snapshots whose state no log can have produced. Entries are signed by their authors, but
 * a snapshot is not, and each voter may lead and send one. A dishonest witness could name its own
 * server in it, and the next device would send the refresh token there. Whether the sender is
 * followed afterwards is decided by membership/trust.ts.
 *
 * `roster-check.ts` verifies the members and keys that are new to the reader.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import type { ProviderSettings } from "../../core/oauth/types.ts"
import { levelOf } from "../../core/refresh/state/levels.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { findMemberWithSameKey, wasRemoved } from "../../core/refresh/state/members.ts"
import type { ClusterState, MemberId, MemberInfo } from "../../core/refresh/types.ts"
import type { Crypto } from "../../core/ports/crypto.ts"
import type { Storage } from "../../core/ports/storage.ts"
import { decodeState } from "../../io/wire/entries.ts"
import { readAuditLine } from "../../io/wire/signed.ts"
import { auditLineBytesToSign } from "./signed-entries.ts"

/** The provider settings that never change while a cluster exists. */
export type FixedProviderSettings = Pick<ProviderSettings, "issuer" | "tokenEndpoint" | "clientId">

/**
 * The blob that keeps these settings for a member that is admitted again, because its new log
 * starts empty.
 */
const CLIENT_BLOB = "client"

export function saveFixedProviderSettings(storage: Storage, { provider }: ClusterState): void {
  if (provider === null) return
  const { clientId, issuer, tokenEndpoint } = provider.settings
  const client: FixedProviderSettings = { clientId, issuer, tokenEndpoint }
  storage.writeBlob(CLIENT_BLOB, Buffer.from(JSON.stringify(client), "utf8"))
}

/** Returns the settings that this member knows, or null if it knows none. */
export function readFixedProviderSettings(
  storage: Storage,
  { provider }: ClusterState,
): FixedProviderSettings | null {
  if (provider !== null) return provider.settings
  const blob = storage.readBlob(CLIENT_BLOB)
  return blob === null
    ? null
    : (JSON.parse(Buffer.from(blob).toString("utf8")) as FixedProviderSettings)
}

/** What this member knows before it reads the snapshot. */
export interface KnownCluster {
  readonly state: ClusterState
  readonly client: FixedProviderSettings | null
}

/**
 * Returns the state in a snapshot. Null if it can't be decoded. Such a snapshot would keep this
 * member from starting again.
 */
export function decodeSnapshotState(data: Uint8Array): ClusterState | null {
  return tryOrNull(() => decodeState(data))
}

/** Returns true if log entries can have turned the state that this member knows into `next`. */
export function isPlausibleNextState(
  next: ClusterState,
  { client, state: known }: KnownCluster,
  crypto: Crypto,
): boolean {
  return (
    next.clusterId === known.clusterId &&
    levelOf(next) >= levelOf(known) &&
    isSameClient(next, client) &&
    next.members.every((member) => mayBecome(member, { known, next, crypto }))
  )
}

/**
 * No log can change the client: core/refresh/state/apply.ts ignores entries that name another
 * server or client, or remove the provider.
 */
function isSameClient({ provider }: ClusterState, known: FixedProviderSettings | null): boolean {
  if (known === null) return true
  return (
    provider?.settings.issuer === known.issuer &&
    provider.settings.tokenEndpoint === known.tokenEndpoint &&
    provider.settings.clientId === known.clientId
  )
}

interface StatesToCompare {
  readonly known: ClusterState
  readonly next: ClusterState
  readonly crypto: Crypto
}

/**
 * A member can give up rights. It gets more rights only by a removal and a new admission, which
 * also gives it a new id.
 */
function mayBecome(member: MemberInfo, states: StatesToCompare): boolean {
  const { known } = states
  if (wasRemoved(known, member.id)) return false
  const before = findMemberWithSameKey(known, member.id)
  if (before === undefined) return true
  // A profile makes both of its keys at once and keeps them under every id.
  if (!Buffer.from(before.encryptionKey).equals(member.encryptionKey)) return false
  if (member.capability === before.capability || member.capability === "witness") return true
  return isInAuditLog("remove", before.id, states) && isInAuditLog("admit", member.id, states)
}

/** Returns true if the audit log has the removal or admission, signed by another full member. */
function isInAuditLog(
  what: string,
  id: MemberId,
  { crypto, known, next }: StatesToCompare,
): boolean {
  const { clusterId, auditLog } = next
  const keys = known.members
    .filter(
      (member) =>
        member.capability === "full" &&
        publicKeyFromMemberId(member.id) !== publicKeyFromMemberId(id),
    )
    .map((member) => publicKeyFromMemberId(member.id))
  return [...auditLog.older, ...auditLog.lines].some(({ signature, text }) => {
    const line = readAuditLine(text)
    if (line?.what !== what || line.member !== id || !keys.includes(publicKeyFromMemberId(line.by)))
      return false
    return crypto.verify(
      publicKeyFromMemberId(line.by),
      auditLineBytesToSign(clusterId, text),
      signature,
    )
  })
}
