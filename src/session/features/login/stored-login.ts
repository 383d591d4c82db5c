/** Tells `ensureLogin` whether the user has to be prompted, without asking for a token. */

import { lacksVoters, needsLoginFirst, QUORUM_SEARCH_MS } from "../../../core/status/fail-fast.ts"
import type { ClusterStatus, Coordinator } from "../../../core/ports/coordinator.ts"
import { appOutdatedError } from "../../../core/base/errors.ts"
import { keepAliveDuring, raceWithAbort } from "../../../io/machine/keep-alive.ts"
import { loginDemand } from "../tokens/demand-login.ts"
import { quorumNotFound, timedOut } from "../tokens/token-errors.ts"
import { waitUntil } from "../status/wait-for-status.ts"

/** How long a sole voter may take to apply its own log after a start, in ms. */
const OWN_LOG_MS = 3_000
/** How long a device that has just joined may take to receive the login, in ms. */
const FIRST_TOKEN_MS = 30_000
/** How long a refresh that is under way may delay the prompt, in ms. */
const ATTEMPT_MS = 10_000
/** How long after its token's expiry a login that may still work is kept from an import, in ms. */
const REPAIR_MS = 600_000

/**
 * True if there is a login that isn't known to be invalid. Waits for other devices only if this one
 * has no token at all, because it may have joined a moment ago, or if its login was rejected,
 * because they may have a new one.
 *
 * @throws QuorateError `NO_VALID_TOKEN` or `TIMEOUT` if only unreachable devices know the response;
 *   `UPDATE_NEEDED`.
 */
export async function hasStoredLogin(
  coordinator: Coordinator,
  wasRejected: boolean,
  signal: AbortSignal,
): Promise<boolean> {
  const hasLogin = (status: ClusterStatus): boolean =>
    coordinator.token() !== null || (isWitness(status) && status.epoch > 0)
  const { clock } = coordinator
  const searchEndsMs = clock.nowMs() + QUORUM_SEARCH_MS
  const isCutOff = (status: ClusterStatus): boolean =>
    clock.nowMs() >= searchEndsMs && lacksVoters(status)
  const isDecided = (status: ClusterStatus): boolean =>
    status.stage === "relogin" ||
    status.cause === "app_outdated" ||
    (hasLogin(status) && (!wasRejected || status.ifClosed !== undefined)) ||
    isCutOff(status)

  const demand = coordinator.token() === null ? loginDemand(coordinator.status()) : null
  if (demand !== null) coordinator.demand(demand)
  await waitUntil(coordinator, signal, OWN_LOG_MS, (status) => !isApplyingOwnLog(status))
  await waitUntil(coordinator, signal, FIRST_TOKEN_MS, isDecided)
  if (coordinator.status().stage === "relogin" || coordinator.status().cause === "app_outdated") {
    await keepAliveDuring(raceWithAbort(coordinator.readNews(), signal))
    await waitUntil(coordinator, signal, FIRST_TOKEN_MS, isDecided)
  }
  const status = coordinator.status()
  if (status.cause === "app_outdated") throw appOutdatedError()
  if (status.stage === "relogin") return !needsLoginFirst(status)
  if (hasLogin(status)) return true
  // There was a login, so the user has logged out.
  if (status.epoch > 0 && isCutOff(status)) return false
  throw isCutOff(status) ? quorumNotFound(status) : timedOut(status)
}

/**
 * Another device may have made the login that a rejection calls for, and a refresh that is under
 * way may get past the rejection.
 */
export async function waitForNewsAfterRejection(
  coordinator: Coordinator,
  signal: AbortSignal,
): Promise<void> {
  await keepAliveDuring(raceWithAbort(coordinator.readNews(), signal))
  const isOver = ({ holder, inDoubtSince }: ClusterStatus): boolean =>
    holder === null || inDoubtSince !== null
  await waitUntil(coordinator, signal, ATTEMPT_MS, isOver)
}

/**
 * True while an absent device may repair a rejected login. A person may replace it, but not the
 * tokens that an application passes at each start, which may be long dead.
 */
export function awaitsRepair(coordinator: Coordinator): boolean {
  const { cause, expiresAt, since } = coordinator.status()
  const untilMs = Math.max(since, expiresAt ?? 0) + REPAIR_MS
  return cause === "may_be_revoked" && coordinator.clock.wallMs() < untilMs
}

function isWitness({ members }: ClusterStatus): boolean {
  return members.some(({ capability, self }) => self && capability === "witness")
}

/**
 * A member reports a revoked login, and `ifClosed` for any other, only once it has a quorum. A sole
 * voter needs no network for that.
 */
function isApplyingOwnLog({ cause, ifClosed, members, stage }: ClusterStatus): boolean {
  const voters = members.filter(({ role }) => role === "voter")
  const isSoleVoter = voters.length === 1 && voters.some(({ self }) => self)
  return isSoleVoter && stage !== "relogin" && cause !== "app_outdated" && ifClosed === undefined
}
