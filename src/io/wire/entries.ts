/**
 * Converts log entries, and the state in a snapshot, to bytes and back. Every member rejects an
 * entry that doesn't pass the checks here. So entries are also checked before they are written: one
 * that the others reject must never enter the log. `core/refresh/state/apply.ts` decides what an
 * entry does.
 */

import * as z from "zod"
import { asObjectOrEmpty } from "../../core/oauth/json.ts"
import { replayPolicyProblem } from "../../core/oauth/policy.ts"
import type { ProviderSettings, ReplayPolicy } from "../../core/oauth/types.ts"
import { LINE_LENGTH_MAX, LINES_MAX, OLDER_LINES_MAX } from "../../core/refresh/state/audit-log.ts"
import { MEMBERS_MAX, REMOVED_MAX } from "../../core/refresh/state/members.ts"
import { KEY_SETS_MAX } from "../../core/refresh/state/token-keys.ts"
import type {
  AuditLog,
  AuditLogLine,
  AuditPosition,
  ClusterState,
  EncryptedToken,
  KeySet,
  LogEntry,
  MemberInfo,
  TokenPair,
} from "../../core/refresh/types.ts"
import { pack, unpack } from "./pack.ts"
import { LOGGED_PAUSE_MS_MAX } from "./released-failures.ts"
import {
  fromReleasedEntry,
  fromReleasedState,
  type ReleasedEntry,
  type ReleasedLock,
  type ReleasedReport,
  type ReleasedResult,
  type ReleasedState,
  toReleasedEntry,
  toReleasedState,
} from "./released-names.ts"
import {
  bytes,
  cause,
  check,
  count,
  ENTRY_BYTES_MAX,
  exhaustiveSchema,
  hybridKey,
  id,
  memberSchemaLevel1,
  memberSchemaLevel2,
  millis,
  SNAPSHOT_BYTES_MAX,
} from "./schemas.ts"

/** An encrypted token, or another secret. An entry with a new token pair contains two of them. */
const encrypted: z.ZodType<EncryptedToken> = z.strictObject({
  algorithm: z.string().min(1).max(32),
  key: count,
  bytes: bytes(ENTRY_BYTES_MAX),
})

const policy = exhaustiveSchema<ReplayPolicy>()(
  z.discriminatedUnion("type", [
    z.strictObject({
      type: z.literal(["strict", "reject", "multi-use", "confirm", "idempotent"]),
    }),
    z
      .strictObject({
        type: z.literal("grace"),
        windowSeconds: count,
        answers: z.literal(["same", "new"]),
      })
      .refine((value) => replayPolicyProblem(value) === null),
  ]),
)

const url = z.string().min(1).max(2_048)
const scope = z.string().max(16_384)

const settings: z.ZodType<ProviderSettings> = z
  .strictObject({
    issuer: url.nullable(),
    tokenEndpoint: url.nullable(),
    clientId: z.string().min(1).max(1_024),
    clientAuthentication: z.literal(["none", "client_secret_basic", "client_secret_post"]),
    scope: scope.nullable(),
    replayPolicy: policy,
  })
  .refine(({ issuer, tokenEndpoint }) => issuer !== null || tokenEndpoint !== null)

/**
 * True if there is a client secret exactly when the client needs one. Otherwise every refresh on
 * every member would fail.
 */
const hasItsSecret = (provider: {
  readonly settings: ProviderSettings
  readonly secretBox: EncryptedToken | null
}): boolean => (provider.settings.clientAuthentication === "none") === (provider.secretBox === null)

const pair: z.ZodType<TokenPair> = z.strictObject({
  epoch: count,
  generation: count,
  lineage: id,
  parent: id.nullable(),
  accessBox: encrypted,
  refreshBox: encrypted,
  issuedAtMs: millis,
  lifetimeMs: millis,
  refreshLifetimeMs: millis.nullable(),
  scope: scope.nullable(),
  subject: z.string().max(4_096).nullable(),
  resent: z.boolean(),
  by: id,
})

const wrap = bytes(4_096).nullable()
const keys: z.ZodType<KeySet> = z.strictObject({
  number: count,
  wraps: z.array(z.strictObject({ member: id, access: wrap, refresh: wrap })).max(MEMBERS_MAX * 2),
})

const spent = z.boolean()
const retryDelay = z.int().min(0).max(LOGGED_PAUSE_MS_MAX)
const report = exhaustiveSchema<ReleasedReport>()(
  z.discriminatedUnion("type", [
    z.strictObject({ type: z.literal("unspent"), cause }),
    z.strictObject({
      type: z.literal("retry-later"),
      cause,
      notBeforeMs: millis,
      delayMs: retryDelay,
    }),
    z.strictObject({
      type: z.literal("in-doubt"),
      cause,
      spent,
      atMs: millis,
      sentAtMs: millis.nullable(),
      sends: count,
    }),
    z.strictObject({ type: z.literal("rejected"), cause, atMs: millis }),
    z.strictObject({ type: z.literal("misconfigured"), cause, atMs: millis }),
  ]),
)

export const signature: z.ZodType<Uint8Array> = bytes(128)

/** Members also send this entry to each other directly, outside of the log. */
export const resultEntrySchema: z.ZodType<ReleasedResult> & z.core.$ZodTypeDiscriminable =
  z.strictObject({
    type: z.literal("result"),
    pair,
    turn: count.nullable(),
    signature,
  })

const admitOf = (member: z.ZodType<MemberInfo>) =>
  z.strictObject({
    type: z.literal("admit"),
    member,
    wraps: z.array(z.strictObject({ key: count, access: wrap, refresh: wrap })).max(KEY_SETS_MAX),
    replaces: id.nullable(),
    atMs: millis,
  })

const commonEntries = [
  z
    .strictObject({ type: z.literal("provider"), settings, secretBox: encrypted.nullable() })
    .refine(hasItsSecret),
  z.strictObject({ type: z.literal("keys"), keys }),
  z.strictObject({ type: z.literal("login"), pair }),
  z.strictObject({ type: z.literal("logout"), epoch: count }),
  z.strictObject({
    type: z.literal("turn"),
    epoch: count,
    generation: count,
    holder: id,
    replaces: count.nullable(),
    atMs: millis,
    waitedMs: millis.nullable(),
    consent: z.boolean(),
  }),
  resultEntrySchema,
  z.strictObject({ type: z.literal("report"), turn: count, holder: id, report }),
  z.strictObject({
    type: z.literal("remove"),
    member: id,
    holderIsGone: z.boolean(),
    keys: keys.optional(),
  }),
  z.strictObject({ type: z.literal("renounce"), member: id }),
  z.strictObject({ type: z.literal("vouch"), member: id, epoch: count, generation: count }),
  z.strictObject({
    type: z.literal("inherit"),
    result: resultEntrySchema,
    holder: id.nullable(),
    atMs: millis,
  }),
  z.strictObject({ type: z.literal("level"), level: count }),
] as const

/**
 * The schemas of the entries, one for each level of the log. An entry is checked with the schema of
 * the level at which it was signed. A released schema must never change.
 */
const entry1 = exhaustiveSchema<Exclude<ReleasedEntry, { readonly type: "hybrid-key" }>>()(
  z.discriminatedUnion("type", [...commonEntries, admitOf(memberSchemaLevel1)]),
)
const entry2 = exhaustiveSchema<ReleasedEntry>()(
  z.discriminatedUnion("type", [
    ...commonEntries,
    admitOf(memberSchemaLevel2),
    z.strictObject({ type: z.literal("hybrid-key"), member: id, hybridKey }),
  ]),
)

function entryAt(level: number): z.ZodType<ReleasedEntry> {
  return level < 2 ? entry1 : entry2
}

const lock: z.ZodType<ReleasedLock> = z.strictObject({
  number: count,
  epoch: count,
  generation: count,
  holder: id,
  proposal: z.string().max(128),
  replaces: count.nullable(),
  doubt: z
    .strictObject({
      cause,
      spent,
      sinceMs: millis,
      sentAtMs: millis.nullable(),
      sends: count,
    })
    .nullable(),
})

export const auditPosition: z.ZodType<AuditPosition> = z.strictObject({ number: count, hash: id })

const lineFields = { text: z.string().max(LINE_LENGTH_MAX), signature, hash: id }

const auditLogOf = (line: z.ZodType<AuditLogLine>): z.ZodType<AuditLog> =>
  z.strictObject({
    start: auditPosition,
    lines: z.array(line).max(LINES_MAX),
    older: z.array(line).max(OLDER_LINES_MAX),
  })

const stateFields = {
  clusterId: id,
  members: z.array(memberSchemaLevel1).max(MEMBERS_MAX * 2),
  removed: z.array(id).max(REMOVED_MAX),
  provider: z
    .strictObject({ settings, secretBox: encrypted.nullable() })
    .refine(hasItsSecret)
    .nullable(),
  incarnation: count.optional(),
  resumedFrom: z.strictObject({ epoch: count, generation: count }).optional(),
  keys: z.array(keys).max(KEY_SETS_MAX),
  hasStaleKeys: z.boolean(),
  epoch: count,
  pair: pair.nullable(),
  proof: z.strictObject({ turn: count.nullable(), signature }).nullable(),
  turn: lock.nullable(),
  dead: z.strictObject({ epoch: count, generation: count, cause, atMs: millis }).nullable(),
  retry: z.strictObject({ notBeforeMs: millis, delayMs: retryDelay, cause }).nullable(),
  misconfigured: z.strictObject({ cause, atMs: millis }).nullable(),
  refused: z
    .strictObject({ cause, atMs: millis, suspects: z.array(id).max(MEMBERS_MAX * 4) })
    .nullable(),
  spenders: z.array(id).max(MEMBERS_MAX * 2),
  askedAtMs: millis.nullable(),
  resentAtMs: millis.nullable(),
  failures: count,
  lastFailure: cause.nullable(),
}

/**
 * The content of a snapshot: the state, and the previous token pair if this member still has it.
 */
type SnapshotContent = ReleasedState & { readonly former: TokenPair | null }

/**
 * The schemas of the snapshots, one for each level of the log. A released schema must never change.
 */
const image1: z.ZodType<SnapshotContent> = z.strictObject({
  ...stateFields,
  ledger: auditLogOf(z.strictObject(lineFields)),
  former: pair.nullable(),
})
const image2 = exhaustiveSchema<SnapshotContent>()(
  z.strictObject({
    ...stateFields,
    level: z.literal(2),
    members: z.array(memberSchemaLevel2).max(MEMBERS_MAX * 2),
    ledger: auditLogOf(z.strictObject({ ...lineFields, roster: id.optional() })),
    former: pair.nullable(),
  }),
)

function imageOf(value: unknown): z.ZodType<SnapshotContent> {
  return asObjectOrEmpty(value)["level"] === undefined ? image1 : image2
}

/**
 * Packs an entry.
 *
 * @param level the level of the log at which the author signs the entry.
 * @throws FrameError if the entry is too long, or if {@link decodeEntry} would reject it.
 */
export function encodeEntry(value: LogEntry, level = 1): Uint8Array {
  return pack(check(entryAt(level), toReleasedEntry(value)), ENTRY_BYTES_MAX)
}

/**
 * Unpacks and checks an entry. It must have a type that exists at this level of the log.
 *
 * @throws only FrameError.
 */
export function decodeEntry(packed: Uint8Array, level = 1): LogEntry {
  return fromReleasedEntry(check(entryAt(level), unpack(packed, ENTRY_BYTES_MAX)))
}

/**
 * Packs the state for a snapshot.
 *
 * @param former the token pair before the current one. It isn't part of the state that all members
 *   share, but a member may keep it.
 * @throws FrameError if the state is too long, or if {@link decodeState} would reject it.
 */
export function encodeState(value: ClusterState, former: TokenPair | null = null): Uint8Array {
  const image = { ...toReleasedState(value), former }
  return pack(check(imageOf(image), image), SNAPSHOT_BYTES_MAX)
}

/** Unpacks and checks a snapshot's state. @throws only FrameError. */
export function decodeState(packed: Uint8Array): ClusterState {
  return decodeSnapshotData(packed).state
}

/**
 * Does the same as {@link decodeState}, and also returns the previous token pair if the member has
 * stored it.
 */
export function decodeSnapshotData(packed: Uint8Array): {
  readonly state: ClusterState
  readonly former: TokenPair | null
} {
  const value = unpack(packed, SNAPSHOT_BYTES_MAX)
  const { former, ...rest } = check(imageOf(value), value)
  return { state: fromReleasedState(rest), former }
}

/** Returns the level of a snapshot, even if this program can't read the rest of it. */
export function snapshotLogLevel(packed: Uint8Array): number {
  try {
    const { level } = asObjectOrEmpty(unpack(packed, SNAPSHOT_BYTES_MAX))
    return typeof level === "number" ? level : 1
  } catch {
    return 1
  }
}
