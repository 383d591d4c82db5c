/** Follows the setup of a storage witness, from the check of the storage until it votes. */

import { QuorateError } from "../../../core/base/errors.ts"
import { isStorageWitness } from "../../../core/refresh/state/member-id.ts"
import { hasVotingStorage, isThirdDevice, whenAlone } from "../../../core/status/alone.ts"
import { isVoter, otherDevices } from "../../../core/status/devices.ts"
import type { ClusterStatus, Session } from "../../contracts/types.ts"
import { isAnotherConnected, waitUntil } from "../status/wait-for-status.ts"

/** The admission and the changes of the voters take several writes to the storage, in ms. */
const SETUP_MS = 60_000
/** The same after a join, when the storage has usually been checked and admitted. */
const FIRST_VOTES_MS = 30_000
/**
 * A new witness is admitted before its object is written, and the object is encrypted for a new
 * device only from the next write on.
 */
const PASSING_STATES: readonly (string | undefined)[] = ["ok", "pending", "missing", "unreadable"]

/**
 * After the second device has joined, waits until both and the storage vote, for as long as that
 * can happen without the user. The status's advice then says what is missing.
 *
 * @throws the signal's reason.
 */
export async function waitForFirstVotes(
  session: Pick<Session, "status">,
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(session, signal, FIRST_VOTES_MS, (status) => !areVotesComing(status))
}

export function areVotesComing(status: ClusterStatus): boolean {
  const { members, storageWitness } = status
  // The other device may have exited while this one still checks the storage and saves its URL.
  if (hasVotingStorage(status) && !isAnotherConnected(status)) return storageWitness === "pending"
  // A device without the URL gets its vote too, and can then add the URL while the other is off.
  const isSettled = storageWitness === "ok" || storageWitness === "not_configured"
  if (isSettled && hasVotingStorage(status)) return false
  const devices = members.filter(({ id }) => !isStorageWitness(id))
  const isPair = devices.length === 2 && devices.every(({ capability }) => capability === "full")
  return (
    isPair && isAnotherConnected(status) && (isSettled || PASSING_STATES.includes(storageWitness))
  )
}

/**
 * Waits for the votes, unless the user has to do something on another device first.
 *
 * @param before the status before this device had the URL.
 * @param options.vote true if this device has asked for a vote of its own.
 */
export async function waitForWitness(
  session: Pick<Session, "status">,
  before: ClusterStatus,
  signal: AbortSignal,
  {
    vote = false,
    withinMs = SETUP_MS,
  }: { readonly vote?: boolean; readonly withinMs?: number } = {},
): Promise<void> {
  const isSettled = (status: ClusterStatus): boolean =>
    setupState(before, status) !== "pending" && !(vote && awaitsVote(status))
  if (await waitUntil(session, signal, withinMs, isSettled)) return
  if (vote && awaitsVoter(session.status())) throw votePending()
  const message = "the URL is saved, but the storage witness isn't set up yet"
  throw new QuorateError("NO_QUORUM", "retryable", message, {
    hint: "keep the devices on and connected, and the setup continues",
  })
}

/** True if this device has no vote, and reaches no device that could give it one. */
export function awaitsVoter(status: ClusterStatus): boolean {
  return isThirdDevice(status) && !otherDevices(status).some((one) => one.connected && isVoter(one))
}

function votePending(): QuorateError {
  const message = "the request for a vote is saved, but no device that votes can be reached"
  return new QuorateError("NO_QUORUM", "retryable", message, {
    hint: "have one of them on at the same time as this device. The vote then takes effect by itself",
    problem: "vote_pending",
  })
}

/** The storage gets its additional vote first. */
function awaitsVote(status: ClusterStatus): boolean {
  const isWeighted = status.members.some(({ votes }) => votes !== undefined)
  return isThirdDevice(status) || (isWeighted && !hasVotingStorage(status))
}

/**
 * `complete`: at least two devices and the storage vote. `needs-other-device`: another device has
 * to join, or to get the URL. `pending`: the setup continues while the devices run.
 */
export function setupState(
  before: ClusterStatus,
  status: ClusterStatus,
): "complete" | "needs-other-device" | "pending" {
  // Only a device that has the URL can have added the witness. With more than two devices, that
  // needn't be the leader.
  const devices = status.members.filter(({ capability }) => capability === "full")
  const hasLeaderUrl = before.storageWitness === "not_configured" && devices.length <= 2
  if (status.storageWitness === "ok" && hasVotingStorage(status)) return "complete"
  const next = whenAlone(status).precautions.find(({ type }) => type !== "remove-replaced")
  const isLedElsewhere = next?.type === "finish-setup" && next.devices.length > 0
  const needsDevice = next?.type === "invite" || (isLedElsewhere && !hasLeaderUrl)
  const isLoaded = status.members.some(({ connected, id }) => connected && isStorageWitness(id))
  return isLoaded && needsDevice ? "needs-other-device" : "pending"
}
