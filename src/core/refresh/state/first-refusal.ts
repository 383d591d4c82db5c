/**
 * Tells whether the server rejected a login at its very first refresh. Such a login can go back to
 * the program that it came from, because its refresh token is either unused or was already invalid
 * before it came here.
 */

import type { ClusterState } from "../types.ts"
import { auditRows, releasedTypeName } from "./audit-log.ts"

const REPORTS: ReadonlySet<string> = new Set([
  "unspent",
  "retry-later",
  "rejected",
  "misconfigured",
])

/**
 * Returns false if there is any doubt. Suppose a first request was sent and its response got lost.
 * The server may have accepted it, so the refresh token is used up, and the rejection of a second
 * request proves nothing.
 */
export function isRejectedOnFirstUse(
  state: Pick<
    ClusterState,
    "dead" | "epoch" | "auditLog" | "misconfigured" | "pair" | "spenders" | "lock"
  >,
): boolean {
  const { dead, epoch, auditLog, misconfigured, pair, spenders, lock } = state
  if (dead === null && misconfigured === null) return false
  if (pair === null || pair.generation !== 1 || lock !== null || spenders.length > 0) return false
  const rows = auditRows(auditLog.lines)
  const login = rows.findLastIndex((row) => row.what === "login" && row.epoch === epoch)
  if (login === -1) return false
  const since = rows.slice(login + 1).map(({ what }) => what)
  const locks = since.filter((what) => what === releasedTypeName("lock")).length
  return !since.includes("in-doubt") && since.filter((what) => REPORTS.has(what)).length === locks
}
