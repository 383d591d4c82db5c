/** For packages: what the log in a profile's store says, without opening a session. */

import { auditLine, type EntryOrigin, type EntrySummary } from "../core/refresh/state/audit-log.ts"
import { sqliteView } from "../io/storage/sqlite.ts"
import { decodeEntry, decodeState } from "../io/wire/entries.ts"
import { decodeSigned, readAuditLine } from "../io/wire/signed.ts"

export {
  inspectProfile,
  isInClusterOf,
  mayBeCopy,
  onDisk,
  wasAdmitted,
} from "../session/profile/state/inspect.ts"

export type AuditEvent = EntrySummary & EntryOrigin

/**
 * Returns the events, oldest first, or null if the store was never initialised. The newest ones may
 * not be committed, and no signature is checked. Another process may write to the store meanwhile.
 *
 * @throws if the store can't be read.
 */
export function readAuditEvents(stateDb: string): readonly AuditEvent[] | null {
  const persisted = sqliteView(stateDb).load()
  if (persisted === null) return null
  const { entries, snapshot } = persisted
  const auditLog = snapshot.data.length === 0 ? null : decodeState(snapshot.data).auditLog
  const texts = [...(auditLog?.older ?? []), ...(auditLog?.lines ?? [])].map(({ text }) => text)
  const later = entries.flatMap((stored) => (stored.type === "app" ? auditTextOf(stored.data) : []))
  return [...texts, ...later].map(readAuditLine).filter((line) => line !== null)
}

/** Returns the text of an entry, or nothing for an entry of a newer version. */
function auditTextOf(data: Uint8Array): readonly string[] {
  try {
    const { entry, mark } = decodeSigned(data)
    return [auditLine(decodeEntry(entry, mark.level), mark, "unchecked")]
  } catch {
    return []
  }
}
export type { ProfileFacts } from "../session/profile/state/inspect.ts"
