/**
 * A cluster of three full members with a login, for tests of the rules of acceptance and of the
 * planner.
 */

import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import {
  apply,
  type ApplyContext,
  initialClusterState,
} from "../../../src/core/refresh/state/apply.ts"
import type { StageStatus } from "../../../src/core/status/describe.ts"
import type { Stage } from "../../../src/core/status/stage.ts"
import type {
  Capability,
  ClusterState,
  InDoubtRefresh,
  KeySet,
  LogEntry,
  MemberInfo,
  IgnoredEntryReason,
  TokenPair,
  RefreshLock,
} from "../../../src/core/refresh/types.ts"

const bytes = new Uint8Array([1])

export function member(id: string, capability: Capability = "full"): MemberInfo {
  return { id, name: id, capability, encryptionKey: bytes }
}

export const MEMBERS: readonly MemberInfo[] = [member("a"), member("b"), member("c")]

/** A set of encryption keys for these members. */
export function keySet(number: number, members: readonly string[] = ["a", "b", "c"]): KeySet {
  return { number, wraps: members.map((id) => ({ member: id, access: bytes, refresh: null })) }
}

/**
 * The token pair of a generation. Its refresh token is called `EPOCH.GENERATION`, such as `1.2`.
 */
export function pair(generation: number, changes: Partial<TokenPair> = {}): TokenPair {
  const epoch = changes.epoch ?? 1
  return {
    epoch,
    generation,
    lineage: `${epoch}.${generation}`,
    parent: generation === 1 ? null : `${epoch}.${generation - 1}`,
    accessBox: { algorithm: "none", key: 1, bytes },
    refreshBox: { algorithm: "none", key: 1, bytes },
    issuedAtMs: 1_000_000,
    lifetimeMs: 600_000,
    refreshLifetimeMs: null,
    scope: null,
    subject: null,
    resent: false,
    by: "a",
    ...changes,
  }
}

export function provider(replayPolicy: ReplayPolicy, clientId = "client"): LogEntry {
  return {
    type: "provider",
    secretBox: null,
    settings: {
      issuer: "https://as.example",
      tokenEndpoint: null,
      clientId,
      clientAuthentication: "none",
      scope: null,
      replayPolicy,
    },
  }
}

/**
 * The time at which every refresh lock was asked for. The token pairs were issued at the same time.
 */
export const ASKED_MS = 1_000_000

export const LOGIN: LogEntry = { type: "login", pair: pair(1) }

export function lock(
  holder = "a",
  generation = 1,
  replaces: number | null = null,
  consent = false,
  waitedMs: number | null = null,
): LogEntry {
  return { type: "lock", epoch: 1, generation, holder, replaces, atMs: ASKED_MS, waitedMs, consent }
}

export function result(generation: number, changes: Partial<TokenPair> = {}): LogEntry {
  return { type: "result", pair: pair(generation, changes), lock: null, signature: bytes }
}

export type ReportOf = Extract<LogEntry, { type: "report" }>["report"]

export function report(number: number, told: ReportOf, holder = "a"): LogEntry {
  return { type: "report", lock: number, holder, report: told }
}

export const UNSPENT: ReportOf = { type: "unspent", cause: "ECONNREFUSED" }
export const REJECTED: ReportOf = { type: "rejected", cause: "invalid_grant", atMs: 5 }
export const DOUBT: Extract<ReportOf, { type: "in-doubt" }> = {
  type: "in-doubt",
  cause: "TIMEOUT",
  spent: false,
  atMs: 5,
  sentAtMs: 4,
  sends: 1,
}

/** A refresh lock of member `a` in doubt: its first request got no response. */
export function lockInDoubt(changes: Partial<InDoubtRefresh> = {}): RefreshLock {
  const doubt: InDoubtRefresh = {
    cause: "TIMEOUT",
    spent: false,
    sinceMs: 1_000,
    sentAtMs: 500,
    sends: 1,
    ...changes,
  }
  return {
    number: 7,
    epoch: 1,
    generation: 1,
    holder: "a",
    proposal: "run.1",
    replaces: null,
    doubt,
  }
}

/** Applies the entries from index 1 on. Throws if one of them is ignored. */
export function state(...entries: readonly LogEntry[]): ClusterState {
  return entries.reduce(
    (before, entry, at) => {
      const { state: after, verdict } = apply(before, entry, { index: at + 1, signed: true })
      if (verdict.type === "ignored")
        throw new Error(`entry ${at + 1} was ignored: ${verdict.refusal}`)
      return after
    },
    initialClusterState("cluster", MEMBERS),
  )
}

/** Returns why the state ignores an entry, or null if the entry takes effect. */
export function refusal(
  before: ClusterState,
  entry: LogEntry,
  context: Partial<ApplyContext> = {},
): IgnoredEntryReason | null {
  const folded = apply(before, entry, { index: 99, signed: true, ...context })
  if (folded.verdict.type === "applied") return null
  if (folded.state !== before) throw new Error("an ignored entry changed the state")
  return folded.verdict.refusal
}

export const STAGES: readonly Stage[] = ["ready", "refreshing", "retrying", "connecting", "relogin"]

const memberView = (name: string, connected: boolean, self = false) => ({
  id: `${name}.1`,
  name,
  connected,
  self,
})

/** The status on the device `laptop`, which can reach neither `desk` nor `phone`. */
export function laptopStatus(
  stage: Stage,
  cause: string | null,
  suspects: readonly string[] = [],
): StageStatus {
  const members = [
    memberView("laptop", true, true),
    memberView("desk", false),
    memberView("phone", false),
  ]
  return { stage, cause, suspects: suspects.map((name) => `${name}.1`), members }
}
