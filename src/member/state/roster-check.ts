/**
 * Decides whether a full member vouches for the members, keys and server of a state (its roster,
 * `core/refresh/state/roster.ts`). No member signs a snapshot, and each voter may send one.
 * Without this check a witness could add a device or keys of its own, and would read the next
 * tokens.
 *
 * At level 1 of the log no member vouches for a roster, and every roster is accepted.
 */

import { lineHash } from "../../core/refresh/state/audit-log.ts"
import { rosterDigest } from "../../core/refresh/state/roster.ts"
import { levelOf } from "../../core/refresh/state/levels.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { wasRemoved } from "../../core/refresh/state/members.ts"
import type { ClusterState, MemberId, MemberInfo } from "../../core/refresh/types.ts"
import type { Crypto } from "../../core/ports/crypto.ts"
import type { AdmissionLine } from "../../core/ports/transport.ts"
import { readAuditLine } from "../../io/wire/signed.ts"
import { auditLineBytesToSign } from "./signed-entries.ts"

/** The keys of the members as a state has them. */
export function keysOfMembers({ members, removed }: ClusterState): KnownKeys {
  const keys = (infos: readonly MemberInfo[]): ReadonlySet<string> =>
    new Set(infos.map(({ id }) => publicKeyFromMemberId(id)))
  const others = members.filter((member) => !isFull(member))
  return { full: keys(members.filter(isFull)), others: keys(others), removed }
}

function isFull({ capability }: { readonly capability?: string | undefined }): boolean {
  return capability === "full"
}

/**
 * Returns true if a member with one of these keys has signed a line after the last change of the
 * roster. Each line names the hash of the audit log before it, which covers the roster.
 */
export function isConfirmedBy(
  keys: ReadonlySet<string>,
  state: ClusterState,
  crypto: Crypto,
): boolean {
  if (levelOf(state) < 2) return true
  const { clusterId, auditLog } = state
  const { lines, start } = auditLog
  const roster = rosterDigest(state, crypto.digest)
  return lines.some((line) => {
    const read = readAuditLine(line.text)
    if (read === null || !keys.has(publicKeyFromMemberId(read.by))) return false
    const at = read.after.number - start.number - 1
    const named = lines[at]
    if (named?.roster !== roster || named.hash !== read.after.hash) return false
    const before = lines[at - 1]?.hash ?? start.hash
    return (
      named.hash === lineHash(before, named, crypto.digest) && isSigned(line, clusterId, crypto)
    )
  })
}

/** The members that a reader knows, by their keys. */
export interface KnownKeys {
  /** The keys of members that may hold the login. */
  readonly full: ReadonlySet<string>
  /** The keys of the other members. */
  readonly others: ReadonlySet<string>
  readonly removed: readonly MemberId[]
}

/**
 * Does the same as {@link isConfirmedBy} for a reader that was away and may not know all members.
 */
export function isRosterConfirmed(reader: KnownKeys, state: ClusterState, crypto: Crypto): boolean {
  const { older, lines } = state.auditLog
  const keys = withAdmittedKeys(reader, [...older, ...lines], { crypto, isHardened: true, state })
  return isConfirmedBy(keys, state, crypto)
}

/**
 * The keys of the full members that a reader knows, and of new full members that one of these has
 * admitted, directly or through others.
 *
 * @param lines of the audit log, not only of admissions.
 * @param isHardened false at level 1 of the log. There no line says what a new member may do, so
 *   every admission counts.
 */
export function withAdmittedKeys(
  reader: KnownKeys,
  lines: readonly AdmissionLine[],
  of: {
    readonly crypto: Crypto
    readonly isHardened: boolean
    readonly state: Pick<ClusterState, "clusterId">
  },
): ReadonlySet<string> {
  const admissions = lines.flatMap((line) => {
    const read = readAuditLine(line.text)
    const counts = read !== null && (isFull(read) || (!of.isHardened && read.level === undefined))
    if (!counts || read.what !== "admit" || read.member === null) return []
    const key = publicKeyFromMemberId(read.member)
    const isKnown = reader.others.has(key) || wasRemoved(reader, read.member)
    return isKnown ? [] : [{ line, by: publicKeyFromMemberId(read.by), key }]
  })
  const keys = new Set(reader.full)
  for (let before = 0; before < keys.size;) {
    before = keys.size
    for (const { by, key, line } of admissions)
      if (!keys.has(key) && keys.has(by) && isSigned(line, of.state.clusterId, of.crypto))
        keys.add(key)
  }
  return keys
}

function isSigned({ signature, text }: AdmissionLine, clusterId: string, crypto: Crypto): boolean {
  const by: MemberId = readAuditLine(text)?.by ?? ""
  return crypto.verify(publicKeyFromMemberId(by), auditLineBytesToSign(clusterId, text), signature)
}
