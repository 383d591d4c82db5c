/**
 * The goal of every setup: can this device get tokens while the user's other computers are off, and
 * if not, what should the user do? `completed()`, the advice and the CLI all ask `whenAlone`.
 */

import { isStorageWitness } from "../refresh/state/member-id.ts"
import type { AdviceMember, AdviceStatus, Circumstances, Precaution } from "./advice-types.ts"
import {
  isFull,
  isRestored,
  isVoter,
  mayRefresh,
  namesOf,
  otherDevices,
  replacedDevices,
} from "./devices.ts"

export interface WhenAlone {
  /** True if the device needs no other computer for a refresh, apart from a witness. */
  readonly getsTokens: boolean
  /** What the user should do in advance, the most urgent first. */
  readonly precautions: readonly Precaution[]
}

export function whenAlone(status: AdviceStatus, circumstances: Circumstances = {}): WhenAlone {
  if (status.cause === "removed" || !mayRefresh(status))
    return { getsTokens: false, precautions: [] }
  const hasFallback =
    status.standby === "ready" ||
    status.standby === "active" ||
    circumstances.refreshesWithoutQuorum === true
  return {
    getsTokens: hasFallback || hasQuorumAlone(status),
    precautions: [...removalOfReplaced(status), ...precautionsFor(status, circumstances)],
  }
}

/**
 * Returns the status that a device which has just joined will have, as far as its inviter knows it.
 * That assumes that it can use the storage witness if the inviter can.
 */
export function statusOfNewcomer(status: AdviceStatus, id: string): AdviceStatus {
  const members = status.members.map((one) => ({
    ...one,
    self: one.id === id,
    lastSeen: one.connected ? one.lastSeen : null,
  }))
  return { ...status, members, standby: undefined }
}

/** True if this device and its witnesses are a quorum, and stay one when the device restarts. */
export function hasQuorumAlone(status: AdviceStatus): boolean {
  if (isRestored(status)) return false
  if (hasVotingStorage(status)) return status.storageWitness === "ok" && !isThirdDevice(status)
  const voters = status.members.filter(isVoter)
  // The only voter hands its vote to another full member when it closes.
  if (voters.length === 1 && otherDevices(status).some(isFull)) return false
  const alwaysOn = voters.filter(
    (one) => one.self || (one.capability === "witness" && !isStorage(one)),
  )
  return alwaysOn.length > voters.length / 2
}

/** True if two or more devices and the storage witness are the voters, so each refreshes alone. */
export function hasVotingStorage({ members }: Pick<AdviceStatus, "members">): boolean {
  const voters = members.filter(isVoter)
  const devices = voters.filter(isFull)
  const storage = voters.find(isStorage)
  if (storage === undefined || voters.length !== devices.length + 1) return false
  return (storage.votes ?? 1) === devices.length - 1
}

export function isThirdDevice(status: AdviceStatus): boolean {
  return hasVotingStorage(status) && status.members.some((one) => one.self && !isVoter(one))
}

export function storageProblemOf(status: AdviceStatus): string | null {
  const { members, storageWitness = "ok" } = status
  if (storageWitness === "ok" || storageWitness === "pending") return null
  // Only a device that may refresh ever uses the storage.
  return members.some((one) => one.self && !isFull(one)) ? null : storageWitness
}

/**
 * False if a second login is known to revoke the shared one, or if the user may have chosen a
 * storage witness for that reason.
 */
export function allowsStandbyLogin({
  singleGrant,
  storageWitness,
}: Pick<AdviceStatus, "singleGrant" | "storageWitness">): boolean {
  return singleGrant !== true && storageWitness === undefined
}

/** An earlier installation keeps its vote, which this device may need, and its keys. */
function removalOfReplaced(status: AdviceStatus): readonly Precaution[] {
  const replaced = isRestored(status) ? [] : replacedDevices(status)
  const ids = replaced.map(({ id }) => id)
  return ids.length === 0 ? [] : [{ type: "remove-replaced", devices: namesOf(replaced), ids }]
}

function precautionsFor(status: AdviceStatus, circumstances: Circumstances): readonly Precaution[] {
  const { cause, fallbackAdvice, standbyRisk, storageWitness } = status
  const { isInviting = false, lacksFallback = fallbackAdvice !== undefined } = circumstances
  if (storageWitness !== undefined)
    return cause === "restored" ? [] : precautionsWithStorage(status, isInviting)
  const others = otherDevices(status)
  // An always-on witness is the fallback that the user has chosen.
  if (others.some(({ capability }) => capability === "witness")) return []
  // The only voter needs one too, because it hands its vote to another full member when it closes.
  if (!others.some((one) => isFull(one) || isVoter(one)))
    return isInviting ? [{ type: "prepare-inviter", devices: [] }] : []
  if (!lacksFallback) return []
  const isRisky =
    standbyRisk === "limit" || standbyRisk === "suspected" || fallbackAdvice === "witness"
  return [{ type: "add-fallback", allowsStandby: allowsStandbyLogin(status) && !isRisky }]
}

function precautionsWithStorage(status: AdviceStatus, isInviting: boolean): readonly Precaution[] {
  // The object is encrypted for a new device only from the next write on.
  const isTooNew = status.storageWitness === "unreadable" && isThirdDevice(status)
  const problem = isTooNew ? null : storageProblemOf(status)
  const peers = otherDevices(status).filter(isFull)
  const replaced = replacedDevices(status)
  const voters = peers.filter((one) => isVoter(one) && !replaced.includes(one))
  const isComplete = hasVotingStorage(status)
  const strangers = voters.filter(
    ({ connected, lastSeen }) => !connected && (isInviting || lastSeen === null),
  )
  const leaders = peers.filter(({ id }) => id === status.leader)
  const candidates: readonly (readonly [applies: boolean, Precaution])[] = [
    [problem !== null, { type: "fix-storage", problem: problem ?? "" }],
    [isInviting, { type: "prepare-newcomer", devices: [] }],
    [peers.length === 0 && !isInviting, { type: "invite", devices: [] }],
    [
      peers.length > 0 && !isComplete && problem === null,
      // Only the leader gives the storage its vote, and only if it has the URL.
      { type: "finish-setup", devices: namesOf(leaders) },
    ],
    [strangers.length > 0, { type: "meet", devices: namesOf(strangers) }],
    [isThirdDevice(status) && voters.length > 0, { type: "stay-near", devices: namesOf(voters) }],
  ]
  return candidates.flatMap(([applies, precaution]) => (applies ? [precaution] : []))
}

const isStorage = ({ id }: AdviceMember): boolean => isStorageWitness(id)
