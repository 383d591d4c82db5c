/**
 * Decides which of two records of one login is newer, after the store has forgotten its last
 * writes. The number of writes can't tell, because both histories go on counting.
 */

import { rankOfSends } from "#internal/core/refresh/send-count"
import { isDeepStrictEqual } from "node:util"

import { initialClusterState } from "#internal/core/refresh/state/apply"
import { firstIdOf } from "#internal/core/refresh/state/members"
import type { ClusterState, MemberId } from "#internal/core/refresh/types"
import { FLEET_KEY_NUMBER } from "./fleet-key.ts"
import type { SenderClaim, FleetRecord } from "../wire/record.ts"

/** The whole fleet is one member of its cluster, however many processes it has. */
export const FLEET_MEMBER: MemberId = firstIdOf("fleet")

const LINES_KEPT = 12
const KEY_BYTES = 32

/** The record before the first login. */
export function emptyRecord(name: string): FleetRecord {
  const member = {
    id: FLEET_MEMBER,
    name: "fleet",
    capability: "full",
    encryptionKey: new Uint8Array(KEY_BYTES),
  } as const
  const keys = [{ number: FLEET_KEY_NUMBER, wraps: [] }]
  return {
    index: 0,
    runId: null,
    claim: null,
    state: { ...initialClusterState(name, [member]), keys },
  }
}

/**
 * Notes in the state when the login was made. The login's number is not enough, because it starts
 * again at 1 in a store that was emptied.
 *
 * An example of what would go wrong with the number alone: a user logs in again. Then a process
 * comes back that knows the old login, with the same number and more refreshes. It would replace
 * the new login with the old one.
 */
export function withLoginTime(state: ClusterState, nowMs: number): ClusterState {
  return { ...state, incarnation: Math.max((state.incarnation ?? 0) + 1, nowMs) }
}

/**
 * Under the replay policy `reject` the server rejects the second use of a refresh token, but the
 * tokens from the first use stay valid. So a rejection proves nothing if another process has used
 * the token. That process becomes the suspect, because the fleet's only member can't suspect
 * itself.
 */
export function withSuspectedTokenUser(
  state: ClusterState,
  before: SenderClaim | null,
  claimant: Pick<SenderClaim, "run">,
): ClusterState {
  const isOther = before !== null && before.run !== claimant.run
  if (!isOther || state.provider?.settings.replayPolicy.type !== "reject") return state
  const spenders = state.spenders.map((id) => (id === FLEET_MEMBER ? before.run : id))
  return { ...state, spenders }
}

/**
 * Compares the login, then the token pair, the refresh lock, and how far the refresh lock came. If
 * all are equal, the store's record wins.
 */
export function isRecordAhead(one: FleetRecord, other: FleetRecord): boolean {
  const logins = [one.state.incarnation, other.state.incarnation] as const
  // A stored login may have no date.
  if (logins[0] !== undefined && logins[1] !== undefined && logins[0] !== logins[1]) {
    return logins[0] > logins[1]
  }
  const ranks = [rankOf(one), rankOf(other)] as const
  const at = ranks[0].findIndex((value, index) => value !== ranks[1][index])
  return at !== -1 && (ranks[0][at] ?? 0) > (ranks[1][at] ?? 0)
}

function rankOf({ claim, state }: FleetRecord): readonly number[] {
  const { epoch, pair, lock } = state
  const isOver = lock === null ? 1 : 0
  const sends = rankOfSends(lock?.doubt?.sends ?? 0)
  return [epoch, pair?.generation ?? 0, claim?.lock ?? 0, isOver, claim?.attempt ?? 0, sends]
}

/**
 * Returns the state as it is stored. Of the audit log it keeps only the lines that the refresh
 * limit needs.
 */
export function withTrimmedAuditLog(state: ClusterState): ClusterState {
  const { lines, start } = state.auditLog
  const gone = lines.slice(0, -LINES_KEPT)
  const hash = gone.at(-1)?.hash ?? start.hash
  const auditLog = {
    start: { number: start.number + gone.length, hash },
    lines: lines.slice(-LINES_KEPT),
    older: [],
  }
  return { ...state, auditLog }
}

/**
 * Returns `next`, but reuses the objects of `before` for all equal parts. Callers compare objects
 * to see what has changed.
 */
export function reuseEqualParts(before: ClusterState, next: ClusterState): ClusterState {
  const names = Object.keys(next) as (keyof ClusterState)[]
  const same = names.filter((name) => isDeepStrictEqual(before[name], next[name]))
  return { ...next, ...Object.fromEntries(same.map((name) => [name, before[name]])) }
}
