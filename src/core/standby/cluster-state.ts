/**
 * Turns the report of a member into the facts that `switch.ts` needs. The member may run in another
 * process or release, so this reads only fields and codes that every release sends. It depends on
 * no text or grouping that is meant for users.
 */

import type { ClusterStatus } from "../ports/coordinator.ts"
import { type OwnCause, parseCause } from "../refresh/causes.ts"
import { areQuorum, isReachable } from "../refresh/votes.ts"

/**
 * - `available`: the cluster can refresh the shared login, or is trying to.
 * - `no-quorum`: too few voters can be reached, or no leader is elected yet.
 * - `awaits-member`: a member that may have used the refresh token can't be reached.
 * - `ended`: the login has expired or was rejected, so only a new login helps.
 */
export type SharedState = "available" | "no-quorum" | "awaits-member" | "ended"

export interface ClusterFacts {
  readonly state: SharedState
  /** True if most voters are unreachable. An idle cluster may only lack a leader. */
  readonly isInMinority: boolean
  /** True if this is a full member that has peers. Only such a device needs a standby login. */
  readonly isFullPeer: boolean
  /** True if the server or this device is at fault, which a second login wouldn't overcome. */
  readonly hasOtherFault: boolean
  /** True if the member knows of a logout. One that has just started waits for a leader first. */
  readonly isLoggedOut: boolean
  /** True if the server has rejected the login, and there is no quorum for a new one. */
  readonly isRejectedAlone?: boolean
}

export type MemberReport = Pick<
  ClusterStatus,
  "cause" | "members" | "quorum" | "stage" | "suspects"
>

type StandbyReport = Pick<ClusterStatus, "inDoubtSince" | "nextAttemptAt" | "stage" | "stopsAt">

const CLUSTER_CAUSES: ReadonlySet<string> = new Set<OwnCause>([
  "no_quorum",
  "outdated_member",
  "false_state",
  "in_doubt",
  "holder_away",
  "spent_elsewhere",
  "stuck",
  "logged_out",
])

export function clusterFacts(report: MemberReport): ClusterFacts {
  const { cause, members, quorum, stage } = report
  const isRejectedAlone = stage === "relogin" && !quorum && parseCause(cause ?? "").type !== "own"
  return {
    state: sharedStateOf(report),
    isInMinority: !areQuorum(members, isReachable),
    isFullPeer:
      members.length > 1 && members.some(({ capability, self }) => self && capability === "full"),
    hasOtherFault: cause !== null && !CLUSTER_CAUSES.has(cause) && !isRejectedAlone,
    isLoggedOut: stage === "relogin" && cause === "logged_out",
    isRejectedAlone,
  }
}

function sharedStateOf({ cause, members, quorum, stage, suspects }: MemberReport): SharedState {
  if (!quorum) return "no-quorum"
  // No member that returns can bring that login back.
  if (cause === "logged_out") return "ended"
  // One may, but the user is asked for a login, which a standby login must not hide.
  if (cause === "may_be_revoked") return "ended"
  const isAway = members.some((one) => !one.self && !one.connected && suspects.includes(one.id))
  // A member that was removed is no suspect, but its pair may still be awaited.
  if (isAway || cause === "holder_away") return "awaits-member"
  return stage === "relogin" ? "ended" : "available"
}

/** True if the shared login can't be refreshed until other devices return. */
export function isCutOff({ state }: Pick<ClusterFacts, "state">): boolean {
  return state === "no-quorum" || state === "awaits-member"
}

/** False once the server has rejected a standby login, or only the user could resend its token. */
export function canRefresh(standby: StandbyReport): boolean {
  const { inDoubtSince, nextAttemptAt, stage, stopsAt } = standby
  if (stage === "relogin") return false
  if (inDoubtSince === null) return true
  return stage === "connecting" ? nextAttemptAt !== null : stopsAt === undefined
}
