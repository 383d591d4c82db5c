/**
 * Applies a committed entry if its author was allowed to sign it, and writes it to the audit log.
 * This file decides which member may sign which entry. `apply.ts` decides what the entry does, and
 * `audit-log.ts` what is signed.
 */

import type { ClusterState, LogEntry, MemberId, MemberInfo, IgnoredEntryReason } from "../types.ts"
import { type AppliedStateAndVerdict, apply, type ApplyContext } from "./apply.ts"
import { type EntryOrigin, containsAuditPosition, LINE_LENGTH_MAX } from "./audit-log.ts"
import { withSignedLine } from "./roster.ts"
import { levelOf } from "./levels.ts"
import { findMemberById } from "./members.ts"

/** An entry from the log. It is the same on every member, and doesn't depend on the state. */
export interface SignedEntry {
  readonly entry: LogEntry
  readonly mark: EntryOrigin
  /** The entry's line in the audit log. */
  readonly text: string
  readonly signature: Uint8Array
  /**
   * True if the signature belongs to the author, and the author may sign this entry
   * (`mayBeSignedBy`). An entry of the type `result` must also be signed by the member that
   * received the pair.
   */
  readonly isSigned: boolean
}

/**
 * True if `by` may sign the entry. A member takes the refresh lock, reports, declares a token
 * unused and logs in only for itself. But any member may propose a pair that another one has
 * received, because the receiver has signed the pair.
 */
export function mayBeSignedBy(entry: LogEntry, by: MemberId): boolean {
  switch (entry.type) {
    case "lock":
    case "report":
      return entry.holder === by
    case "hybrid-key":
    case "renounce":
    case "declare-unused":
      return entry.member === by
    case "inherit":
      return entry.result.pair.by === by
    case "login":
      return entry.pair.by === by
    case "admit":
    case "keys":
    case "level":
    case "logout":
    case "provider":
    case "remove":
    case "result":
      return true
  }
}

/**
 * True if the author has enough rights for this entry. A member that may not refresh can neither
 * share nor log out of the login, and can't decide who belongs to the cluster. Otherwise it could
 * make itself the keys that it must not have, or admit itself again with more rights. It may still
 * report what it did itself, and propose what others have signed.
 */
function mayDecide({ capability, id }: MemberInfo, entry: LogEntry): boolean {
  const isFull = capability === "full"
  switch (entry.type) {
    case "remove":
      // A member that leaves must not make the next keys, because it would know them.
      return entry.member === id ? entry.keys === undefined : isFull
    case "admit":
    case "inherit":
    case "keys":
    case "level":
    case "login":
    case "logout":
    case "provider":
      return isFull
    case "hybrid-key":
    case "renounce":
    case "report":
    case "result":
    case "lock":
    case "declare-unused":
      return true
  }
}

/** Applies one committed entry, and writes it to the audit log if it had an effect. */
export function applySigned(
  state: ClusterState,
  signed: SignedEntry,
  context: Omit<ApplyContext, "signed">,
  digest: (text: string) => string,
): AppliedStateAndVerdict {
  const { entry, mark, signature, text } = signed
  // Members whose program only knows the log's present level can't read this entry. So it must not
  // have an effect on any member.
  if ((mark.level ?? 1) > levelOf(state))
    return { state, verdict: { type: "ignored", refusal: "not-allowed" } }
  const { auditLog } = state
  const isSigned = signed.isSigned && containsAuditPosition(auditLog, mark.after)
  const applied = apply(state, entry, { ...context, signed: isSigned })
  if (applied.verdict.type === "ignored") return applied
  const refusal = refusalOf(state, { ...signed, isSigned })
  if (refusal !== null) return { state, verdict: { type: "ignored", refusal } }
  return { ...applied, state: withSignedLine(state, applied.state, { text, signature }, digest) }
}

function refusalOf(
  state: ClusterState,
  { entry, isSigned, mark, text }: SignedEntry,
): IgnoredEntryReason | null {
  const { lines, start } = state.auditLog
  if (!isSigned) return "bad-signature"
  if (text.length > LINE_LENGTH_MAX) return "too-many"
  // Reject a repeated entry. Otherwise a member could propose another member's old entry again, for
  // instance earlier settings of the provider.
  if (lines.some((line) => line.text === text)) return "said-before"
  // A pair is always accepted, however late it comes, and even from a removed member. Only its
  // parent matters.
  if (entry.type === "result") return null
  if (mark.after.number < start.number) return "said-before"
  const author = findMemberById(state, mark.by)
  if (author === undefined) return "not-a-member"
  return mayDecide(author, entry) ? null : "not-a-full-member"
}
