/**
 * The audit log. It has a line for each entry that had an effect, with its author and time. Each
 * line is signed by the author, and contains the hash of the lines before it. This file decides
 * what is signed and how many lines are kept. `src/io/crypto` makes the hashes and signatures.
 *
 * Each author includes the newest position in the audit log that it knew. So its signature also
 * covers everything before that position. An attacker who can write to one member's files can't
 * change, remove, insert or reorder anything before the last line of another member. Several
 * authors can write at once, because the position doesn't have to be the newest one.
 *
 * The lines contain a digest of the encrypted tokens, not the tokens themselves. So an old token
 * can be deleted from the disk although its line stays.
 */

import { parseJson } from "../../oauth/json.ts"
import type {
  AuditLog,
  AuditLogLine,
  AuditPosition,
  Capability,
  ClusterState,
  Epoch,
  Generation,
  LogEntry,
  MemberId,
  Report,
} from "../types.ts"
import { publicKeyFromMemberId } from "./member-id.ts"

/** Who wrote an entry, when, and how much of the audit log the author knew. */
export interface EntryOrigin {
  readonly by: MemberId
  /** The server's time, as far as the author knew it. */
  readonly atMs: number
  /** The newest line that the author had applied. */
  readonly after: AuditPosition
  /** The level of the log, as far as the author knew it. @defaultValue 1 */
  readonly level?: number | undefined
}

/** What `quorate audit` shows of an entry. */
export interface EntrySummary {
  readonly what: string
  readonly epoch: Epoch | null
  readonly generation: Generation | null
  /** The member that the entry is about. */
  readonly member: MemberId | null
  readonly name: string | null
  /** What an admitted member may do. Only lines from level 2 of the log on have this. */
  readonly capability?: Capability | undefined
}

/** What a line of the audit log says. `member` is null if the line is about its own author. */
export interface AuditRow extends EntrySummary, EntryOrigin {
  /** Of the whole entry. */
  readonly digest: string
}

/** A line's text is this array as JSON. The last two fields exist from level 2 of the log on. */
export type AuditFields = readonly [
  what: string,
  epoch: Epoch | null,
  generation: Generation | null,
  member: MemberId | null,
  name: string | null,
  by: MemberId,
  atMs: number,
  afterNumber: number,
  afterHash: string,
  digest: string,
  level?: number,
  capability?: Capability | null,
]

/** The most lines in `lines` and in `older`. Together they take about a tenth of a snapshot. */
export const LINES_MAX = 64
export const OLDER_LINES_MAX = 48
/**
 * Most lines have about 200 characters. A line that is longer than this is rejected, so that a
 * snapshot has room for all lines.
 */
export const LINE_LENGTH_MAX = 512
/** Lines that stay when all other lines are dropped. */
const LINES_THAT_STAY = /^\["(?:admit|remove|renounce|recover|inherit|login|logout|result)"/
const RESULT = '["result"'

export function emptyAuditLog(clusterId: string): AuditLog {
  return { start: { number: 0, hash: clusterId }, lines: [], older: [] }
}

export function newestPosition({ start, lines }: AuditLog): AuditPosition {
  return { number: start.number + lines.length, hash: lines.at(-1)?.hash ?? start.hash }
}

/**
 * True if this audit log contains the position. It also accepts positions that are so old that they
 * were deleted, because a member that was away for a long time may still hand over a pair.
 */
export function containsAuditPosition(
  { start, lines }: AuditLog,
  { number, hash }: AuditPosition,
): boolean {
  if (number < start.number) return true
  const known = number === start.number ? start.hash : lines[number - start.number - 1]?.hash
  return known === hash
}

/**
 * Returns the text that the author signs. It contains a summary for users, and the digest of the
 * whole entry. It is JSON, so that the content of one field can't look like two fields.
 */
export function auditLine(entry: LogEntry, mark: EntryOrigin, digest: string): string {
  return lineText(summaryOf(entry), mark, digest)
}

/**
 * Returns the line for a recovery without a quorum. A recovery isn't an entry of a log, because a
 * new log begins with it.
 */
export function recoveryLine(
  { epoch, pair }: ClusterState,
  mark: EntryOrigin,
  digest: string,
): string {
  const generation = pair?.generation ?? null
  return lineText({ what: "recover", epoch, generation, member: null, name: null }, mark, digest)
}

function lineText(
  summary: EntrySummary,
  { by, atMs, after, level }: EntryOrigin,
  digest: string,
): string {
  const { capability = null, what, epoch, generation, member, name } = summary
  const about = member === by ? null : member
  return JSON.stringify([
    what,
    epoch,
    generation,
    about,
    name,
    by,
    atMs,
    after.number,
    after.hash,
    digest,
    ...(level === undefined ? [] : [level, capability]),
  ])
}

export function rowOfFields(fields: AuditFields): AuditRow {
  const [what, epoch, generation, member, name, by, atMs, number, hash, digest, level, may] = fields
  const row = { what, epoch, generation, member, name, by, atMs, after: { number, hash }, digest }
  return level === undefined ? row : { ...row, level, capability: may ?? undefined }
}

/**
 * Reads lines of this member's own state, and skips those that have no type, author or time. A
 * line that a peer presents as proof is checked by `readAuditLine` in `io/wire/signed.ts` instead.
 */
export function auditRows(lines: readonly AuditLogLine[]): readonly AuditRow[] {
  return lines.map(rowOf).filter((row) => row !== null)
}

const FAILURES: ReadonlySet<string> = new Set<Report["type"]>([
  "in-doubt",
  "misconfigured",
  "rejected",
  "retry-later",
  "unspent",
])

/** Says when and on which member `ClusterState.lastFailure` has happened. */
export function lastFailureRow({ lines }: AuditLog): AuditRow | undefined {
  return auditRows(lines).findLast(({ what }) => FAILURES.has(what))
}

/** True if the provider's settings or its client secret have changed since the last failure. */
export function hasSettingsSinceFailure({ lines }: AuditLog): boolean {
  const last = auditRows(lines).findLast(({ what }) => what === "provider" || FAILURES.has(what))
  return last?.what === "provider"
}

/** True if the member has become a witness, as far back as the audit log goes. */
export function hasRenounced({ lines, older }: AuditLog, id: MemberId): boolean {
  return auditRows([...older, ...lines]).some(({ by, what }) => what === "renounce" && by === id)
}

/** A status asks for this at each read. */
const activities = new WeakMap<AuditLog, ReadonlyMap<string, number>>()

/**
 * Returns when each device last wrote an entry or joined, by its public key and in the server's
 * time. Devices that never connect to each other have no other sign of life.
 */
export function lastActivities(log: AuditLog): ReadonlyMap<string, number> {
  const known = activities.get(log)
  if (known !== undefined) return known
  const times = new Map<string, number>()
  for (const { atMs, by, member, what } of auditRows([...log.older, ...log.lines])) {
    times.set(publicKeyFromMemberId(by), atMs)
    // A recovery or a restore admits a device again, whether it is on or not.
    const joined = what === "admit" && member !== null ? publicKeyFromMemberId(member) : null
    if (joined !== null && !times.has(joined)) times.set(joined, atMs)
  }
  activities.set(log, times)
  return times
}

/** A line never changes, and the planner asks at every step. */
const parsedLines = new WeakMap<AuditLogLine, AuditRow | null>()

function rowOf(line: AuditLogLine): AuditRow | null {
  let row = parsedLines.get(line)
  if (row === undefined) parsedLines.set(line, (row = parseRow(line.text)))
  return row
}

function parseRow(text: string): AuditRow | null {
  const fields = parseJson(text)
  if (!Array.isArray(fields)) return null
  const row = rowOfFields(fields as unknown as AuditFields)
  const texts: readonly unknown[] = [row.what, row.by, row.member ?? row.by]
  return texts.every((one) => typeof one === "string") && Number.isFinite(row.atMs) ? row : null
}

/** Returns the name of an entry's type in the audit log. It is signed, so it never changes. */
export function releasedTypeName(type: LogEntry["type"]): string {
  if (type === "lock") return "turn"
  return type === "declare-unused" ? "vouch" : type
}

function summaryOf(entry: LogEntry): EntrySummary {
  const summary: EntrySummary = {
    what: releasedTypeName(entry.type),
    epoch: null,
    generation: null,
    member: null,
    name: null,
  }
  switch (entry.type) {
    case "inherit":
    case "login":
    case "result": {
      const { pair } = entry.type === "inherit" ? entry.result : entry
      return { ...summary, epoch: pair.epoch, generation: pair.generation, member: pair.by }
    }
    case "lock":
      return { ...summary, epoch: entry.epoch, generation: entry.generation, member: entry.holder }
    case "report":
      return { ...summary, what: entry.report.type, member: entry.holder }
    case "declare-unused":
      return { ...summary, epoch: entry.epoch, generation: entry.generation, member: entry.member }
    case "admit": {
      const { capability, id, name } = entry.member
      return { ...summary, member: id, name, capability }
    }
    case "hybrid-key":
    case "remove":
    case "renounce":
      return { ...summary, member: entry.member }
    case "logout":
      return { ...summary, epoch: entry.epoch }
    case "provider":
    case "keys":
    case "level":
      return summary
  }
}

/** Returns the hash of a line, which also covers all lines before it. */
export function lineHash(
  before: string,
  { roster, text }: Pick<AuditLogLine, "roster" | "text">,
  digest: (text: string) => string,
): string {
  return digest(roster === undefined ? `${before} ${text}` : `${before} ${text} ${roster}`)
}

/** Adds a line. If there are too many, the first one is dropped or moved to `older`. */
export function withLine({ start, lines, older }: AuditLog, line: AuditLogLine): AuditLog {
  const [first] = lines
  if (first === undefined || lines.length < LINES_MAX) {
    return { start, lines: [...lines, line], older }
  }
  return {
    start: { number: start.number + 1, hash: first.hash },
    lines: [...lines.slice(1), line],
    older: LINES_THAT_STAY.test(first.text) ? limitOlder([...older, first]) : older,
  }
}

/**
 * Limits the number of older lines. The oldest refresh is dropped first, so that the lines about
 * members and logins stay. They can't stay in `lines`, because attempts to refresh can fill that
 * within an hour if a server fails.
 */
function limitOlder(older: readonly AuditLogLine[]): readonly AuditLogLine[] {
  if (older.length <= OLDER_LINES_MAX) return older
  const least = Math.max(
    0,
    older.findIndex(({ text }) => text.startsWith(RESULT)),
  )
  return older.toSpliced(least, 1)
}
