/**
 * The switch between the shared login and this device's standby login, as a pure state machine. It
 * decides whose tokens callers get, which login is asked to refresh, and when the user is offered a
 * standby login. `session/features/standby` gathers the facts and carries the decision out.
 *
 * The switch only asks for refreshes. Whether a refresh token is sent is decided by `maySend`.
 */

import { type ClusterFacts, isCutOff } from "./cluster-state.ts"

/**
 * While the standby login is in use, a new process gives the cluster this long to connect, in ms.
 * Otherwise short commands would end first, and the device would never hear of a logout or removal.
 */
export const CONNECT_FIRST_MS = 2_000
/** An election takes up to three seconds. After this time the standby login is used, in ms. */
export const FALL_BACK_AFTER_MS = 4_000
/**
 * The user is asked for a standby login when a call has failed. Calls such as `peekToken` don't
 * wait and never time out, so they count as failed after the default timeout, in ms.
 */
export const ASK_USER_AFTER_MS = 30_000

export type LoginKind = "shared" | "standby"

/**
 * Callers get the shared login's tokens in these states:
 *
 * - `shared`: they need nothing else, or the cluster still has its chance.
 * - `leaving`: they have waited long enough, and the standby login is refreshed for them.
 * - `stranded`: they have waited long enough, and there is no standby login that works.
 *
 * They get the standby login's tokens in these:
 *
 * - `standby`: the shared login can't be refreshed.
 * - `returning`: the cluster is back, and is asked for a new shared token.
 * - `exhausted`: the standby login can't be refreshed either, so this token is its last.
 */
export type SwitchState = "shared" | "leaving" | "stranded" | "standby" | "returning" | "exhausted"

export interface StandbyFacts {
  readonly canRefresh: boolean
  readonly hasValidToken: boolean
  /** True if the device created it while it was logged out, and there is no shared login yet. */
  readonly isOnlyLogin: boolean
}

/** Callers that need a newer token than the one that they get now. */
export interface WaitFacts {
  /** The time since the first open demand, or since the machine woke up, in ms. */
  readonly waitedMs: number
  /** True if one of their calls has ended without a token. */
  readonly hasFailed: boolean
}

export interface SwitchFacts {
  readonly cluster: ClusterFacts
  /** For how long this process has seen no quorum, in ms. Null if there is one, or no peer. */
  readonly noQuorumMs: number | null
  /** False if there is no shared token at all, not even an expired one. */
  readonly hasSharedToken: boolean
  /** True if the shared token is valid, and newer than the one given up at the last switch. */
  readonly hasFreshSharedToken: boolean
  /** Null if there is no standby login, or if it must not be used any more. */
  readonly standby: StandbyFacts | null
  /** Null if no caller waits. */
  readonly wait: WaitFacts | null
  /** True if the token that callers get has expired or doesn't work for them. */
  readonly lacksToken: boolean
  /** True if the user has just created the standby login, and callers have no valid token. */
  readonly isUrgent: boolean
  /** False if the options or the server rule out a standby login, or there is no network. */
  readonly mayOffer: boolean
}

export interface Decision {
  readonly state: SwitchState
  readonly serves: LoginKind
  /** True if the cluster is asked for a new token, although no caller may wait for one. */
  readonly refreshesShared: boolean
  /** True if the open demands go to the standby login. */
  readonly refreshesStandby: boolean
  /** The value of `ClusterStatus.standby`. */
  readonly report: "active" | "ready" | "possible" | "needed" | null
}

const SERVES: Readonly<Record<SwitchState, LoginKind>> = {
  shared: "shared",
  leaving: "shared",
  stranded: "shared",
  standby: "standby",
  returning: "standby",
  exhausted: "standby",
}

/**
 * @param served the login that callers got so far. It is all that the switch remembers, and all
 *   processes of a profile share it.
 */
export function decideLoginSwitch(served: LoginKind, facts: SwitchFacts): Decision {
  const state = served === "standby" && !mustReturn(facts) ? onStandby(facts) : onShared(facts)
  const serves = SERVES[state]
  const isBack = serves === "standby" && facts.cluster.state === "available"
  const isNeeded = state === "standby" || state === "returning"
  return {
    state,
    serves,
    // The shared token may be valid but rejected, in which case no schedule refreshes it.
    refreshesShared: isBack && !facts.hasFreshSharedToken,
    // The cluster gets the first chance, so that the shared login takes over again.
    refreshesStandby: state === "leaving" || (isNeeded && hasWaited(facts, CONNECT_FIRST_MS)),
    report: reportOf(state, facts),
  }
}

/** Switches as rarely as possible: without a quorum, a shared token is soon the last one again. */
function mustReturn({ cluster, hasFreshSharedToken, standby }: SwitchFacts): boolean {
  if (standby === null) return true
  if (!hasFreshSharedToken || cluster.state === "ended") return false
  return cluster.state !== "no-quorum" || !(standby.hasValidToken || standby.canRefresh)
}

function onStandby({ cluster, standby }: SwitchFacts): SwitchState {
  if (standby?.canRefresh !== true) return "exhausted"
  return cluster.state === "available" ? "returning" : "standby"
}

/** Switches to the standby login only when its token is valid. */
function onShared(facts: SwitchFacts): SwitchState {
  const { cluster, isUrgent, standby } = facts
  if (standby?.isOnlyLogin === true) return onStandby(facts)
  if (isLockedOut(facts)) return "stranded"
  const isDue = cluster.state !== "available" && hasWaited(facts, FALL_BACK_AFTER_MS)
  if ((isDue || isUrgent) && standby?.hasValidToken === true) return onStandby(facts)
  if (!isDue) return "shared"
  return standby?.canRefresh === true ? "leaving" : "stranded"
}

/** True if the device has no login, and can't make one for all devices. Its callers don't wait. */
function isLockedOut({ cluster, hasSharedToken, noQuorumMs }: SwitchFacts): boolean {
  if (hasSharedToken || noQuorumMs === null) return false
  if (cluster.isInMinority) return cluster.isLoggedOut || noQuorumMs >= FALL_BACK_AFTER_MS
  // A majority may be unable to elect a leader, for example if only a witness has the newest log.
  return !cluster.isLoggedOut && noQuorumMs >= ASK_USER_AFTER_MS
}

/** @param minorityMs callers needn't wait if the device has been in a minority for this long. */
function hasWaited({ cluster, noQuorumMs, wait }: SwitchFacts, minorityMs: number): boolean {
  if (wait === null) return false
  if (cluster.state === "ended" || wait.waitedMs >= FALL_BACK_AFTER_MS) return true
  return cluster.isInMinority && noQuorumMs !== null && noQuorumMs >= minorityMs
}

function reportOf(state: SwitchState, facts: SwitchFacts): Decision["report"] {
  const { cluster, lacksToken, mayOffer, standby, wait } = facts
  if (standby?.canRefresh === true) return SERVES[state] === "standby" ? "active" : "ready"
  const wouldHelp = isCutOff(cluster) && cluster.isFullPeer && !cluster.hasOtherFault
  if (!mayOffer || !wouldHelp) return null
  // These calls fail without a wait.
  if (cluster.isRejectedAlone === true && lacksToken) return "needed"
  const hasFailed = wait !== null && (wait.hasFailed || wait.waitedMs >= ASK_USER_AFTER_MS)
  const isOver =
    state === "exhausted" || (state === "stranded" && (hasFailed || isLockedOut(facts)))
  return isOver && lacksToken ? "needed" : "possible"
}
