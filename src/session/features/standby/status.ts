/** Merges the status of the cluster and of the standby login into the one that callers see. */

import { omitUndefined } from "../../../core/base/defined.ts"
import type { OwnCause } from "../../../core/refresh/causes.ts"
import { reasonOf } from "../../../core/status/describe.ts"
import { hasTrait } from "../../../core/status/traits.ts"
import type { ClusterStatus, CurrentToken } from "../../../core/ports/coordinator.ts"
import { canRefresh, clusterFacts, isCutOff } from "../../../core/standby/cluster-state.ts"
import type { Decision } from "../../../core/standby/switch.ts"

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
  readonly decision: Decision
}

function blamesMember({ cause, stage }: ClusterStatus): boolean {
  return cause !== null && hasTrait(reasonOf(stage, cause), "awaits-holder")
}

export function mergedStatus(view: StatusView): ClusterStatus {
  const standby = view.decision.report ?? undefined
  return {
    ...view.shared,
    ...versionFields(view),
    ...stageFields(view),
    ...omitUndefined({ standby }),
  }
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
  if (!isActive) return { epoch, generation, members }
  const { issuer, subject } = renumbered
  return { epoch, generation, members, expiresAt: standby?.expiresAt ?? null, issuer, subject }
}

/** Why the standby login is in use. Null if the shared login is about to take over again. */
function fallbackCause(shared: ClusterStatus): OwnCause | null {
  if (!shared.quorum) return "no_quorum"
  return isCutOff(clusterFacts(shared)) ? "holder_away" : null
}

function stageFields(view: StatusView): Partial<ClusterStatus> {
  const { hasValidToken, isActive, isWaiting, renumbered, shared, standby } = view
  // The standby login keeps serving, but never hides that the shared login needs the user.
  if (clusterFacts(shared).state === "ended") return {}
  if (standby === null || !canRefresh(standby)) {
    if (!isActive) return {}
    // Losing the standby login never asks for a new shared login, which may be intact.
    if (hasValidToken)
      return {
        stage: "ready",
        ...omitUndefined({ stopsAt: shared.quorum ? undefined : renumbered?.expiresAtMs }),
      }
    // The shared token may still be valid, but callers have given it up.
    if (shared.stage !== "ready") return {}
    const cause = fallbackCause(shared)
    return { stage: cause === null ? "refreshing" : "connecting", cause, stopsAt: undefined }
  }
  // A refresh may still succeed: its lock holder may be connected only to the leader.
  const isUnderWay = shared.stage === "refreshing" || (shared.quorum && !blamesMember(shared))
  if (!isActive && (!isCutOff(clusterFacts(shared)) || isUnderWay)) return {}
  if (!isActive && hasValidToken) return { stopsAt: undefined, waitingSince: undefined }
  const { cause, inDoubtSince, nextAttemptAt, since, stage, stopsAt } = standby
  const self = shared.members.find((member) => member.self)?.id ?? null
  return {
    stage: stage === "ready" && isWaiting && !hasValidToken ? "refreshing" : stage,
    cause: cause ?? fallbackCause(shared),
    since,
    nextAttemptAt,
    stopsAt,
    waitingSince: standby.waitingSince,
    inDoubtSince,
    lastResponse: standby.lastResponse,
    holder: standby.holder && self,
    suspects: [],
    takeoverAdvised: undefined,
  }
}
