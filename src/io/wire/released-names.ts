/**
 * Maps the glossary's terms to the names under which log entries and the state are stored and sent,
 * and back. Those names were released, so they never change. The schemas in `entries.ts` describe
 * the released form, and also fix the order of its fields. In that form, `lock` is `turn`,
 * `auditLog` is `ledger`, and `declare-unused` is `vouch`.
 */

import type { ClusterState, EntryOf, LogEntry, ResultEntry } from "../../core/refresh/types.ts"

export type WithTurn<T extends { readonly lock: unknown }> = Omit<T, "lock"> & {
  readonly turn: T["lock"]
}
type WithField<T, Field> = Omit<T, keyof Field> & Field

export type ReleasedResult = WithTurn<ResultEntry>

export type ReleasedEntry =
  | Exclude<LogEntry, EntryOf<"declare-unused" | "inherit" | "lock" | "report" | "result">>
  | WithField<EntryOf<"declare-unused">, { readonly type: "vouch" }>
  | WithField<EntryOf<"inherit">, { readonly result: ReleasedResult }>
  | WithField<EntryOf<"lock">, { readonly type: "turn" }>
  | WithTurn<EntryOf<"report">>
  | ReleasedResult

export type ReleasedState = Omit<WithTurn<ClusterState>, "auditLog" | "proof"> & {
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
  if (entry.type === "report") return withTurn(entry)
  return entry.type === "result" ? withTurn(entry) : entry
}

export function fromReleasedEntry(entry: ReleasedEntry): LogEntry {
  if (entry.type === "turn") return { ...entry, type: "lock" }
  if (entry.type === "vouch") return { ...entry, type: "declare-unused" }
  if (entry.type === "inherit") return { ...entry, result: withLock(entry.result) }
  if (entry.type === "report") return withLock(entry)
  return entry.type === "result" ? withLock(entry) : entry
}

export function toReleasedState({ auditLog, proof, ...rest }: ClusterState): ReleasedState {
  return { ...withTurn(rest), proof: proof && withTurn(proof), ledger: auditLog }
}

export function fromReleasedState({ ledger, proof, ...rest }: ReleasedState): ClusterState {
  return { ...withLock(rest), proof: proof && withLock(proof), auditLog: ledger }
}
