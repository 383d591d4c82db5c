/**
 * What a device knows about logouts apart from its log, and what that means for the log's login.
 * "Logout and removal" in docs/internals/protocol.md has the reasons.
 */

import type { ClusterState, Epoch } from "./types.ts"

/** The logins up to an epoch. A recovery uses epochs again, so this also names their log. */
export interface LoginRange {
  /** See `ClusterState.incarnation`. 0 for a log that was never recovered. */
  readonly incarnation: number
  readonly upTo: Epoch
}

export interface LogoutRecord {
  /** The logins that were logged out. The log may still have one of them. */
  readonly ends: LoginRange
  /**
   * The logins that may have begun before this device's user logged out. Clocks can't tell, so the
   * range is infinite until an entry proposed after that logout is applied.
   */
  readonly withholds: LoginRange
  /** True if the user also revokes the logins of `ends` at the server. */
  readonly revokes: boolean
}

/**
 * - `serve`: no logout concerns the login, or there is no login.
 * - `withhold`: the login may go on elsewhere, but callers here get none of its tokens.
 * - `end`: this device doesn't serve or refresh the login, and proposes its logout.
 */
export type LoginVerdict = "serve" | "withhold" | "end"

type LoginState = Pick<ClusterState, "epoch" | "incarnation" | "pair" | "resumedFrom">

const NO_LOGINS: LoginRange = { incarnation: 0, upTo: 0 }

export const NO_LOGOUT: LogoutRecord = { ends: NO_LOGINS, withholds: NO_LOGINS, revokes: false }

export function loginVerdict({ ends, withholds }: LogoutRecord, state: LoginState): LoginVerdict {
  if (state.pair === null) return "serve"
  if (state.epoch <= lastEpochOf(ends, state)) return "end"
  return state.epoch <= lastEpochOf(withholds, state) ? "withhold" : "serve"
}

/**
 * Returns the last epoch of the range in the state's log. A recovered log shares its epochs with
 * the old one only up to the login that it has resumed or inherited.
 */
export function lastEpochOf({ incarnation, upTo }: LoginRange, state: LoginState): Epoch {
  if (upTo === Infinity || incarnation >= (state.incarnation ?? 0)) return upTo
  return Math.min(upTo, state.resumedFrom?.epoch ?? 0)
}

export function loginsUpTo(upTo: Epoch, state: LoginState): LoginRange {
  return { incarnation: state.incarnation ?? 0, upTo }
}

/** Returns the record after a logout of the logins up to this epoch of the state's log. */
export function withLogout(
  record: LogoutRecord,
  state: LoginState,
  { epoch, revokes }: { readonly epoch: Epoch; readonly revokes: boolean },
): LogoutRecord {
  const known = lastEpochOf(record.ends, state)
  if (epoch > known) return { ...record, ends: loginsUpTo(epoch, state), revokes }
  return epoch === known && revokes ? { ...record, revokes } : record
}

/**
 * Moves the ranges of an earlier log to the state's log, once that has had a login or logout of its
 * own, and so inherits no more logins. After another recovery they would otherwise cover the logins
 * in between.
 */
export function withCurrentRanges(record: LogoutRecord, state: LoginState): LogoutRecord {
  if (state.epoch <= (state.resumedFrom?.epoch ?? Infinity)) return record
  const moved = (range: LoginRange): LoginRange =>
    range.upTo > 0 && range.incarnation < (state.incarnation ?? 0)
      ? loginsUpTo(lastEpochOf(range, state), state)
      : range
  return { ...record, ends: moved(record.ends), withholds: moved(record.withholds) }
}
