/** For packages: what the log in a profile's store says, without opening a session. */

import { applySigned } from "../core/refresh/state/apply-signed.ts"
import { type AuditRow, auditRows } from "../core/refresh/state/audit-log.ts"
import type { MemberInfo } from "../core/refresh/types.ts"
import { nodeCrypto } from "../io/crypto/node-crypto.ts"
import { sqliteView } from "../io/storage/sqlite.ts"
import { decodeAdmission } from "../io/wire/admission.ts"
import { foundingMembers } from "../io/wire/members.ts"
import { decodeProposal } from "../io/wire/proposal-name.ts"
import { readEntry } from "../member/state/signed-entries.ts"
import { stateOf } from "../session/profile/state/inspect.ts"

export {
  inspectProfile,
  isInClusterOf,
  mayBeCopy,
  onDisk,
  wasAdmitted,
} from "../session/profile/state/inspect.ts"

export type { ProfileFacts } from "../session/profile/state/inspect.ts"

export interface AuditEvent extends AuditRow {
  /** True if the line is committed. The store doesn't say that of the lines after its snapshot. */
  readonly isInSnapshot: boolean
}

/**
 * Returns the audit log, oldest line first. It has only entries that had an effect, and is empty
 * until the member's first snapshot. Another process may write to the store meanwhile.
 *
 * @throws if the store can't be read.
 */
export function readAuditEvents(stateDb: string): readonly AuditEvent[] {
  const persisted = sqliteView(stateDb).load()
  const snapshot = stateOf(persisted, stateDb)
  if (persisted === null || snapshot === null) return []
  let state = snapshot
  for (const entry of persisted.entries.filter((one) => one.type === "app")) {
    const signed = readEntry(entry.data, state.clusterId, nodeCrypto)
    const context = { index: entry.index, proposal: decodeProposal(entry.id) }
    if (signed !== null) state = applySigned(state, signed, context, nodeCrypto.digest).state
  }
  const known = new Set([...snapshot.auditLog.older, ...snapshot.auditLog.lines])
  return [...state.auditLog.older, ...state.auditLog.lines].flatMap((line) =>
    auditRows([line]).map((row) => ({ ...row, isInSnapshot: known.has(line) })),
  )
}

/**
 * Returns the founders of the cluster that the profile has joined, or none if it hasn't joined.
 *
 * @throws if the store can't be read.
 */
export function readFounders(stateDb: string): readonly MemberInfo[] {
  const admission = sqliteView(stateDb).readBlob("admission")
  return admission === null ? [] : foundingMembers(decodeAdmission(admission).founders)
}
