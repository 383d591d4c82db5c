/**
 * Finds out from the audit log whether a revocation may have missed a grant. A server confirms the
 * revocation of any token (RFC 7009, section 2.2), and some ignore one that was replaced. A new
 * login leaves the previous grant valid, and no member keeps its tokens.
 */

import { type ClusterState, isOlder, type MemberId, type TokenVersion } from "../types.ts"
import { type AuditRow, auditRows, releasedTypeName } from "./audit-log.ts"
import { publicKeyFromMemberId } from "./member-id.ts"
import { firstIdOf } from "./members.ts"

/** True if the log has had a newer pair than this one. */
export function hadNewerPair(state: ClusterState, version: TokenVersion): boolean {
  return rowsOf(state).some(
    ({ epoch, generation }) =>
      epoch !== null && generation !== null && isOlder(version, { epoch, generation }),
  )
}

/**
 * True if the current pair may have a successor that this member's journal won't get.
 *
 * @param self null in a fleet, whose processes share one ID.
 */
export function mayHaveSuccessor({ lock, spenders }: ClusterState, self: MemberId | null): boolean {
  return spenders.length > 0 || (lock !== null && (lock.holder !== self || lock.doubt !== null))
}

const LOCK_CHANGES =
  /^(?:turn|in-doubt|result|login|inherit|unspent|retry-later|misconfigured|rejected)$/

/** True if the last login ended during another member's refresh, or one that was in doubt. */
export function endedDuringRefresh(state: ClusterState, self: MemberId): boolean {
  const last = rowsOf(state).findLast(({ what }) => LOCK_CHANGES.test(what))
  if (last?.what === releasedTypeName("lock")) return (last.member ?? last.by) !== self
  return last?.what === "in-doubt"
}

/**
 * True if the cluster is logged out, and the device can have had only the login that ended last. If
 * the audit log no longer reaches its first admission, it may have had every login.
 */
export function hadOnlyLastLogin(state: ClusterState, id: MemberId): boolean {
  const rows = rowsOf(state)
  const firstId = firstIdOf(publicKeyFromMemberId(id))
  const admission = rows.findIndex(({ member, what }) => what === "admit" && member === firstId)
  const before = rows.slice(0, Math.max(admission, 0)).findLast(({ epoch }) => epoch !== null)
  // Each login and each logout begins an epoch. A logout names the one that it ends.
  const firstLogin = (before?.epoch ?? 1) + (before?.what === "logout" ? 2 : 0)
  return state.pair === null && state.epoch <= firstLogin + 1
}

function rowsOf({ auditLog }: ClusterState): readonly AuditRow[] {
  return auditRows([...auditLog.older, ...auditLog.lines])
}
