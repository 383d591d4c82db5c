/** Merges the status of the cluster and of the standby login into the one that callers see. */

import { defined } from "../../core/base/defined.ts"
import type { OwnCause } from "../../core/refresh/causes.ts"
import { reasonOf } from "../../core/refresh/status/describe.ts"
import type { Reason } from "../../core/refresh/status/texts.ts"
import type { ClusterStatus, CurrentToken } from "../../core/ports/coordinator.ts"

export interface StatusView {
  readonly shared: ClusterStatus
  /** Null if there is no standby login. */
  readonly standby: ClusterStatus | null
  /** True if callers get the standby login's tokens. */
  readonly isActive: boolean
  /** The token that callers get, if its version differs from the cluster's. */
  readonly renumbered: CurrentToken | null
  readonly hasValidToken: boolean
  readonly isWaiting: boolean
  /** True if callers have waited so long that the user should be asked. */
  readonly isOverdue: boolean
  /** False if the options or the server rule out a standby login. */
  readonly mayOffer: boolean
}

/** The reasons that a standby login overcomes. It doesn't help if the server is unreachable. */
const CLUSTER_REASONS: ReadonlySet<Reason> = new Set([
  "no_quorum",
  "outdated_member",
  "false_state",
  "in_doubt",
  "holder_away",
  "spent_elsewhere",
  "stuck",
])

/** The reasons for which a cluster with a quorum waits for one of its members. */
const WAITS_FOR_MEMBER: ReadonlySet<Reason> = new Set([
  "in_doubt",
  "holder_away",
  "spent_elsewhere",
  "stuck",
])

function blamesMember({ cause, stage }: ClusterStatus): boolean {
  return cause !== null && WAITS_FOR_MEMBER.has(reasonOf(stage, cause))
}

/**
 * True if the shared login can't be refreshed until other devices return: there is no quorum, or
 * the cluster waits for an unreachable member that may have used the refresh token.
 */
export function isCutOff(status: ClusterStatus): boolean {
  const { holder, members, quorum, stage, suspects } = status
  if (!quorum) return true
  // The cause names a lost lock holder only 15 s after the access token has expired, and an API may
  // reject that token much earlier.
  const waitsForMember = (holder !== null && stage !== "relogin") || blamesMember(status)
  if (!waitsForMember) return false
  return members.some(({ connected, id, self }) => !self && !connected && suspects.includes(id))
}

/**
 * False once the server has rejected the standby login, or only the user could resend its token.
 */
export function canRefresh(standby: ClusterStatus | null): standby is ClusterStatus {
  return standby !== null && standby.stage !== "relogin"
}

export function mergedStatus(view: StatusView): ClusterStatus {
  const { isActive, shared, standby } = view
  const status = { ...shared, ...versionFields(view), ...stageFields(view) }
  if (canRefresh(standby)) return { ...status, standby: isActive ? "active" : "ready" }
  if (!view.mayOffer || !wouldHelp(shared)) return status
  return { ...status, standby: view.isOverdue && !view.hasValidToken ? "needed" : "possible" }
}

function wouldHelp({ cause, members, quorum, stage }: ClusterStatus): boolean {
  if (quorum || cause === null || !CLUSTER_REASONS.has(reasonOf(stage, cause))) return false
  return members.length > 1 && members.some(({ capability, self }) => self && capability === "full")
}

/** Shifts the members' generations too, so that each is as far behind as in the cluster. */
function versionFields({
  isActive,
  renumbered,
  shared,
  standby,
}: StatusView): Partial<ClusterStatus> {
  if (renumbered === null) return {}
  const { epoch, generation } = renumbered
  const shift = Math.max(generation - shared.generation, 0)
  const members = shared.members.map((member) =>
    member.generation ? { ...member, generation: member.generation + shift } : member,
  )
  return { epoch, generation, members, ...(isActive && { expiresAt: standby?.expiresAt ?? null }) }
}

/** Why the standby login is in use. Null if the shared login is about to take over again. */
function fallbackCause(shared: ClusterStatus): OwnCause | null {
  if (!shared.quorum) return "no_quorum"
  return isCutOff(shared) ? "holder_away" : null
}

function stageFields(view: StatusView): Partial<ClusterStatus> {
  const { hasValidToken, isActive, isWaiting, renumbered, shared, standby } = view
  if (!canRefresh(standby)) {
    if (!isActive) return {}
    // Losing the standby login never asks for a new shared login, which may be intact.
    return hasValidToken
      ? {
          stage: "ready",
          ...defined({ stopsAt: shared.quorum ? undefined : renumbered?.expiresAtMs }),
        }
      : {}
  }
  // A refresh may still succeed: its lock holder may be connected only to the leader.
  const isUnderWay = shared.stage === "refreshing" || (shared.quorum && !blamesMember(shared))
  if (!isActive && (!isCutOff(shared) || isUnderWay)) return {}
  if (!isActive && hasValidToken) return { stopsAt: undefined }
  const { cause, inDoubtSince, nextAttemptAt, since, stage, stopsAt } = standby
  const self = shared.members.find((member) => member.self)?.id ?? null
  return {
    stage: stage === "ready" && isWaiting && !hasValidToken ? "refreshing" : stage,
    cause: cause ?? fallbackCause(shared),
    since,
    nextAttemptAt,
    stopsAt,
    inDoubtSince,
    holder: standby.holder && self,
    suspects: [],
  }
}
