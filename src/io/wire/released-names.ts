/**
 * Maps the glossary's terms to the names under which log entries and the state are stored and sent,
 * and back. Those names were released, so they never change. The schemas in `entries.ts` describe
 * the released form, and also fix the order of its fields. In that form, `lock` is `turn`,
 * `auditLog` is `ledger`, and `declare-unused` is `vouch`. Fields that came later are packed into
 * older ones: see `released-failures.ts` and `proposal-name.ts`.
 */

import { detailsOf } from "../../core/refresh/failure.ts"
import type {
  ClusterState,
  EntryOf,
  InDoubtRefresh,
  LogEntry,
  RefreshLock,
  Report,
  ReportKind,
  ResultEntry,
} from "../../core/refresh/types.ts"
import { decodeLockName, encodeLockName } from "./proposal-name.ts"
import {
  decodeCause,
  encodeCause,
  packDoubt,
  type PackedDoubt,
  type PackedFailure,
  packFailure,
  unpackDoubt,
  unpackFailure,
} from "./released-failures.ts"

export type WithTurn<T extends { readonly lock: unknown }> = Omit<T, "lock"> & {
  readonly turn: T["lock"]
}
type WithField<T, Field> = Omit<T, keyof Field> & Field

export type ReleasedResult = WithTurn<ResultEntry>

export type ReleasedReport =
  | Exclude<ReportKind, { type: "in-doubt" }>
  | PackedDoubt<Extract<ReportKind, { type: "in-doubt" }>>

export type ReleasedLock = Omit<RefreshLock, "awaitsLogin" | "doubt"> & {
  readonly doubt: PackedDoubt<InDoubtRefresh> | null
}

export type ReleasedEntry =
  | Exclude<LogEntry, EntryOf<"declare-unused" | "inherit" | "lock" | "report" | "result">>
  | WithField<EntryOf<"declare-unused">, { readonly type: "vouch" }>
  | WithField<EntryOf<"inherit">, { readonly result: ReleasedResult }>
  | WithField<EntryOf<"lock">, { readonly type: "turn" }>
  | WithField<WithTurn<EntryOf<"report">>, { readonly report: ReleasedReport }>
  | ReleasedResult

export type ReleasedState = Omit<
  ClusterState,
  "auditLog" | "failureDetails" | "lock" | "proof" | "retry"
> & {
  readonly turn: ReleasedLock | null
  readonly retry: PackedFailure<NonNullable<ClusterState["retry"]>> | null
  readonly ledger: ClusterState["auditLog"]
  readonly proof: WithTurn<NonNullable<ClusterState["proof"]>> | null
}

/** Renames the field `lock` to `turn`. */
export function withTurn<T extends { readonly lock: unknown }>({ lock, ...rest }: T): WithTurn<T> {
  return { ...rest, turn: lock }
}

/** Renames the field `turn` to `lock`. */
export function withLock<T extends { readonly turn: unknown }>({
  turn,
  ...rest
}: T): Omit<T, "turn"> & { readonly lock: T["turn"] } {
  return { ...rest, lock: turn }
}

export function toReleasedEntry(entry: LogEntry): ReleasedEntry {
  if (entry.type === "lock") return { ...entry, type: "turn" }
  if (entry.type === "declare-unused") return { ...entry, type: "vouch" }
  if (entry.type === "inherit") return { ...entry, result: withTurn(entry.result) }
  if (entry.type === "report") return { ...withTurn(entry), report: packReport(entry.report) }
  return entry.type === "result" ? withTurn(entry) : entry
}

export function fromReleasedEntry(entry: ReleasedEntry): LogEntry {
  if (entry.type === "turn") return { ...entry, type: "lock" }
  if (entry.type === "vouch") return { ...entry, type: "declare-unused" }
  if (entry.type === "inherit") return { ...entry, result: withLock(entry.result) }
  if (entry.type === "report") return { ...withLock(entry), report: unpackReport(entry.report) }
  return entry.type === "result" ? withLock(entry) : entry
}

export function toReleasedState(state: ClusterState): ReleasedState {
  const { auditLog, failureDetails, lastFailure, lock, proof, retry, ...rest } = state
  return {
    ...rest,
    lastFailure: lastFailure && encodeCause({ ...failureDetails, cause: lastFailure }),
    ledger: auditLog,
    proof: proof && withTurn(proof),
    retry: retry && packFailure(retry),
    turn: lock && packLock(lock),
  }
}

export function fromReleasedState(state: ReleasedState): ClusterState {
  const { lastFailure, ledger, proof, retry, turn, ...rest } = state
  const failure = lastFailure === null ? null : decodeCause(lastFailure)
  return {
    ...rest,
    auditLog: ledger,
    failureDetails: detailsOf(failure ?? {}),
    lastFailure: failure?.cause ?? null,
    lock: turn && unpackLock(turn),
    proof: proof && withLock(proof),
    retry: retry && unpackFailure(retry),
  }
}

function packReport(report: Report): ReleasedReport {
  if (report.type === "in-doubt") return packDoubt(report)
  return report.type === "retry-later" ? packFailure(report) : report
}

function unpackReport(report: ReleasedReport): Report {
  if (report.type === "in-doubt") return unpackDoubt(report)
  return report.type === "retry-later" ? unpackFailure(report) : report
}

function packLock(lock: RefreshLock): ReleasedLock {
  const { awaitsLogin: _, doubt, ...rest } = lock
  return { ...rest, proposal: encodeLockName(lock), doubt: doubt && packDoubt(doubt) }
}

function unpackLock({ doubt, proposal, ...rest }: ReleasedLock): RefreshLock {
  return { ...rest, ...decodeLockName(proposal), doubt: doubt && unpackDoubt(doubt) }
}
