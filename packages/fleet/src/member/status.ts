/**
 * Builds the status of a fleet's login. The stage comes from `core/status/status.ts`, as
 * everywhere.
 */

import { isQuorateError } from "#base/errors"
import { withShortestLife } from "#internal/core/refresh/issue-date"
import type { ClusterStatus, CurrentToken } from "#internal/core/ports/coordinator"
import type { RefreshWorker } from "#internal/core/ports/refresh-worker"
import {
  loginStage,
  loginStatus,
  type LoginView,
  inDoubtAttemptAtMs,
} from "#internal/member/status"
import type { StageInput, StageSince } from "#internal/member/status-changes"
import { FLEET_MEMBER } from "./compare-records.ts"

/** Why the record can't be used although the store answers, by error code. */
const AWAY: Readonly<Record<string, string>> = {
  KEY_UNUSABLE: "key_unusable",
  OUTDATED: "record_outdated",
}

interface FleetView extends LoginView {
  readonly worker: RefreshWorker["kind"]
  readonly hasStopped: boolean
  /** The name of the machine that this process runs on. */
  readonly host: string
  readonly isReached: boolean
  /** True if the record was read at least once. */
  readonly isRead: boolean
  /** Why the record can't be used, or null if it can. */
  readonly trouble: unknown
}

export function stageInputOf(view: FleetView): StageInput {
  const { hasStopped, isReached, isRead, planner, stateMachine, trouble } = view
  const { state } = stateMachine
  const known = isQuorateError(trouble) ? (AWAY[trouble.code] ?? trouble.statusCause) : undefined
  const away = known ?? "store_unreachable"
  return {
    ...loginStage(view),
    state: withShortestLife({ ...state, pair: planner.uncommittedPair ?? state.pair }, view.at),
    quorum: isReached,
    ...(trouble !== null && { causeWithoutQuorum: away }),
    caughtUp: isRead,
    stopped: hasStopped,
  }
}

export function fleetStatus(
  view: FleetView,
  since: StageSince,
  token: CurrentToken | null,
): ClusterStatus {
  const { at, worker, host, isReached, planner, stateMachine } = view
  const { failures, provider, lock } = stateMachine.state
  const isWanted = planner.needsRefresh || failures > 0
  const usualMs = isWanted ? (planner.heldUntil(at) ?? planner.nextWakeAt) : null
  const nextMs = lock?.doubt == null ? usualMs : inDoubtAttemptAtMs(view)
  const login = loginStatus(view, since, token, provider?.settings ?? null, nextMs)
  return {
    ...login,
    quorum: isReached,
    leader: isReached ? FLEET_MEMBER : null,
    leaderSeenAt: null,
    suspects: [],
    role: "leader",
    courier: worker,
    members: [
      {
        id: FLEET_MEMBER,
        name: host,
        role: "voter",
        capability: "full",
        connected: true,
        generation: login.generation,
        lastSeen: null,
        self: true,
      },
    ],
  }
}
