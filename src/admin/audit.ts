/**
 * Implements `quorate audit`: reads from one profile's files which member did what, and checks the
 * signatures. It can run while another process is the profile's primary, and changes nothing.
 *
 * Even someone who can write these files can't change, remove, insert or reorder lines if another
 * member has signed a later line, because that takes the other member's key. But a file can't prove
 * that nothing was truncated after its last line, or that its members are real. To check both,
 * compare the hash of the last line with another member's.
 */

import { applySigned } from "../core/refresh/state/apply-signed.ts"
import { initialClusterState } from "../core/refresh/state/apply.ts"
import {
  type EntryOrigin,
  type EntrySummary,
  containsAuditPosition,
  lineHash,
  LINES_MAX,
  newestPosition,
} from "../core/refresh/state/audit-log.ts"
import { publicKeyFromMemberId } from "../core/refresh/state/member-id.ts"
import type { AuditLogLine, AuditPosition, ClusterState, MemberId } from "../core/refresh/types.ts"
import { nodeCrypto } from "../io/crypto/node-crypto.ts"
import { openProfileDirectory } from "../io/machine/profile.ts"
import { auditLineBytesToSign, readEntry } from "../member/state/signed-entries.ts"
import type { Crypto } from "../core/ports/crypto.ts"
import { sqliteView } from "../io/storage/sqlite.ts"
import { encodeEntry } from "../io/wire/entries.ts"
import { decodeProposal } from "../io/wire/proposal-name.ts"
import { foundingMembers } from "../io/wire/members.ts"
import { readAuditLine } from "../io/wire/signed.ts"
import { readFirstLog } from "../session/profile/setup/first-log.ts"
import { stateOf } from "../session/profile/state/inspect.ts"
import { savedProfile } from "../session/profile/setup/profile.ts"
import { notInitialized, openKey } from "../session/profile/setup/settings.ts"

export interface AuditLine extends EntrySummary, EntryOrigin {
  /**
   * The line's place in the audit log, counted from 1. Null for older lines, which are signed but
   * not chained to the others.
   */
  readonly number: number | null
  /** The hash of the whole entry. */
  readonly digest: string
}

export interface Audit {
  /** Oldest first. Ends before the first line that can't be trusted. */
  readonly lines: readonly AuditLine[]
  /**
   * The position and hash of the last of these lines. Other members must have the same hash at this
   * position.
   */
  readonly last: AuditPosition
  /** Why the next line can't be trusted. Null if all lines are fine. */
  readonly broken: string | null
  /** The members' names, including members that have left, as far as they are known. */
  readonly names: ReadonlyMap<MemberId, string>
}

/**
 * @throws QuorateError `NOT_INITIALIZED`, `KEY_UNUSABLE`; kind `store` if the store can't be read.
 */
export async function auditProfile(path: string): Promise<Audit> {
  const directory = openProfileDirectory(path)
  const atRest = await openKey(directory)
  const view = sqliteView(directory.stateDb)
  const profile = savedProfile(directory, atRest)
  if (profile === null) throw notInitialized(directory.path)
  const { founders } = readFirstLog(profile, view, null)
  const founding = foundingMembers(founders)
  const persisted = view.load()
  let state =
    stateOf(persisted, directory.stateDb) ?? initialClusterState(founders.clusterId, founding)
  let broken: string | null = null
  for (const entry of persisted?.entries ?? []) {
    if (entry.type !== "app" || broken !== null) continue
    const signed = readEntry(entry.data, founders.clusterId, nodeCrypto)
    if (signed === null) broken = "the next entry cannot be read"
    else {
      const context = { index: entry.index, proposal: decodeProposal(entry.id) }
      const applied = applySigned(state, signed, context, nodeCrypto.digest)
      state = applied.state
      const isForged =
        applied.verdict.type === "ignored" && applied.verdict.refusal === "bad-signature"
      if (isForged) broken = NOT_SIGNED
    }
  }
  const audit = verifyAuditLog(state, founders.clusterId, nodeCrypto)
  const names = new Map([...founding.map(({ id, name }) => [id, name] as const), ...audit.names])
  return { ...audit, names, broken: audit.broken ?? broken }
}

/** Checks every line's signature, and that it follows from the lines before it. */
export function verifyAuditLog(state: ClusterState, clusterId: string, crypto: Crypto): Audit {
  const { auditLog, members } = state
  const { start } = auditLog
  const lines: AuditLine[] = []
  const audit = (last: AuditPosition, broken: string | null): Audit => {
    const admitted = lines.filter(({ what }) => what === "admit")
    const named = [...admitted.map(({ member, name }) => ({ id: member, name })), ...members]
    const names = named.map(({ id, name }) => [id ?? "", name ?? ""] as const)
    return { lines, last, broken, names: new Map(names) }
  }
  const isSigned = ({ signature, text }: AuditLogLine, by: MemberId): boolean =>
    crypto.verify(publicKeyFromMemberId(by), auditLineBytesToSign(clusterId, text), signature)
  for (const one of auditLog.older) {
    const line = readAuditLine(one.text)
    if (line === null || !isSigned(one, line.by)) return audit(start, NOT_SIGNED)
    lines.push({ ...line, number: null })
  }
  const isWhole =
    start.number === 0 ? start.hash === clusterId : auditLog.lines.length === LINES_MAX
  if (!isWhole) return audit(start, "lines are missing before the next one")
  for (const [at, one] of auditLog.lines.entries()) {
    const before = { ...auditLog, lines: auditLog.lines.slice(0, at) }
    const last = newestPosition(before)
    const line = readAuditLine(one.text)
    if (line === null || !isSigned(one, line.by)) return audit(last, NOT_SIGNED)
    if (
      !containsAuditPosition(before, line.after) ||
      one.hash !== lineHash(last.hash, one, crypto.digest)
    ) {
      return audit(last, "the next line was written after other lines")
    }
    if (before.lines.some(({ text }) => text === one.text))
      return audit(last, "the next line is a copy of an earlier one")
    lines.push({ ...line, number: last.number + 1 })
  }
  return audit(
    newestPosition(auditLog),
    hasNewestPair(state, lines, crypto)
      ? null
      : "the current tokens are not those that were signed last",
  )
}

const NOT_SIGNED = "a line is not signed by the member that it names"

/**
 * True if the current token pair is the newest one that a member has signed, as far back as the
 * lines go.
 */
function hasNewestPair(
  { auditLog, pair, proof }: ClusterState,
  lines: readonly AuditLine[],
  crypto: Crypto,
): boolean {
  const newest = lines.findLast(({ number, what }) => number !== null && PAIR_CHANGES.has(what))
  if (newest === undefined) return auditLog.start.number > 0 || pair === null
  if (pair === null) return newest.what === "logout"
  const entry =
    proof === null
      ? ({ type: "login", pair } as const)
      : ({ type: "result", pair, ...proof } as const)
  return newest.digest === crypto.digest(encodeEntry(entry))
}

const PAIR_CHANGES: ReadonlySet<string> = new Set(["login", "logout", "result"])
