/**
 * The goal of every setup: can this device get tokens while the user's other computers are off, and
 * if not, what should the user do? `completed()`, the advice and the CLI all ask `whenAlone`.
 */

import { isStorageWitness } from "../refresh/state/member-id.ts"
import { areQuorum, isReachable, STORAGE_DEVICES_MAX } from "../refresh/votes.ts"
import type { AdviceMember, AdviceStatus, Circumstances, Precaution } from "./advice-types.ts"
import {
  absentDevices,
  isFull,
  isRestored,
  isStranger,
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
  const hasFallback = hasStandby(status) || circumstances.refreshesWithoutQuorum === true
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
  return areQuorum(voters, (one) => one.self || (one.capability === "witness" && !isStorage(one)))
}

/** True if two or more devices and the storage witness are the voters, so each refreshes alone. */
export function hasVotingStorage({ members }: Pick<AdviceStatus, "members">): boolean {
  const voters = members.filter(isVoter)
  const devices = voters.filter(isFull)
  const storage = voters.find(isStorage)
  if (storage === undefined || voters.length !== devices.length + 1) return false
  return (storage.votes ?? 1) === devices.length - 1
}

/** True if this device votes beside a storage that works, so it needs no connection to the others. */
export function takesTurns(status: AdviceStatus): boolean {
  const isServed = hasVotingStorage(status) && !isThirdDevice(status) && !isRestored(status)
  return isServed && mayRefresh(status) && ["ok", "pending"].includes(status.storageWitness ?? "")
}

/**
 * True if the storage no longer serves this device, and no other device is there to tell it why. It
 * was probably removed, or has missed a recovery. So it may give its state up, and join again.
 */
export function isShutOut(status: AdviceStatus): boolean {
  const isRefused = ["unreadable", "device_behind"].includes(status.storageWitness ?? "")
  const isBehind = status.storageWitness !== undefined && isRestored(status)
  return (isRefused || isBehind) && !otherDevices(status).some(({ connected }) => connected)
}

/** True between the steps in which a device gets or loses its vote beside the storage witness. */
export function isChangingVotes(status: Pick<AdviceStatus, "members">): boolean {
  return status.members.some((one) => isStorage(one) && isVoter(one)) && !hasVotingStorage(status)
}

/** True if the storage witness serves other devices, but not this one. */
export function isThirdDevice(status: Pick<AdviceStatus, "members">): boolean {
  return hasVotingStorage(status) && status.members.some((one) => one.self && !isVoter(one))
}

/** True if the storage witness would serve this device too, once the user has opted in. */
export function mayGetVote(status: AdviceStatus): boolean {
  const served = status.members.filter((one) => isVoter(one) && isFull(one))
  return isThirdDevice(status) && mayRefresh(status) && served.length < STORAGE_DEVICES_MAX
}

/** True if a device that this one links through the storage would be a third or further voter. */
export function invitationAddsVote(status: AdviceStatus): boolean {
  const voters = status.members.filter((one) => isVoter(one) && isFull(one))
  const mayGrant = !isThirdDevice(status) && voters.length < STORAGE_DEVICES_MAX
  return status.storageWitness !== undefined && mayGrant && otherDevices(status).some(isFull)
}

export function storageProblemOf(status: AdviceStatus): string | null {
  const { members, storageWitness = "ok" } = status
  if (storageWitness === "ok" || storageWitness === "pending") return null
  // Only a device that may refresh ever uses the storage.
  return members.some((one) => one.self && !isFull(one)) ? null : storageWitness
}

/** Names the absent devices that would restore the quorum: any one, unless it `needsAll`. */
export function devicesForQuorum(status: AdviceStatus): {
  readonly devices: readonly string[]
  readonly needsAll: boolean
} {
  // A device without a vote relies on the storage as the others see it.
  const hasStorage = isThirdDevice(status) || storageProblemOf(status) === null
  const isThere = (one: AdviceMember): boolean => (isStorage(one) ? hasStorage : isReachable(one))
  const sufficeWith = (more: readonly AdviceMember[]): boolean =>
    areQuorum(status.members, (one) => isThere(one) || more.includes(one))
  // If the known voters are there already, the votes have moved, and any absent device may help.
  const enough = absentDevices(status).filter((one) => sufficeWith([one]))
  const voters = absentDevices(status).filter(isVoter)
  const needed = voters.filter((_, at) => !sufficeWith(voters.slice(0, at)))
  return { devices: namesOf(enough.length > 0 ? enough : needed), needsAll: enough.length === 0 }
}

/**
 * False if a second login is known to revoke the shared one, or if the user may have chosen a
 * storage witness for this device for that reason.
 */
export function allowsStandbyLogin({
  members,
  singleGrant,
  storageWitness,
}: Pick<AdviceStatus, "members" | "singleGrant" | "storageWitness">): boolean {
  return singleGrant !== true && (storageWitness === undefined || isThirdDevice({ members }))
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
  const isRisky =
    standbyRisk === "limit" || standbyRisk === "suspected" || fallbackAdvice === "witness"
  const allowsStandby = lacksFallback && allowsStandbyLogin(status) && !isRisky
  if (storageWitness !== undefined)
    return cause === "restored" ? [] : precautionsWithStorage(status, isInviting, allowsStandby)
  const others = otherDevices(status)
  // An always-on witness is the fallback that the user has chosen.
  if (others.some(({ capability }) => capability === "witness")) return []
  // The only voter needs one too, because it hands its vote to another full member when it closes.
  if (!others.some((one) => isFull(one) || isVoter(one)))
    return isInviting ? [{ type: "prepare-inviter", devices: [] }] : []
  if (!lacksFallback) return []
  return [{ type: "add-fallback", allowsStandby }]
}

function precautionsWithStorage(
  status: AdviceStatus,
  isInviting: boolean,
  allowsStandby: boolean,
): readonly Precaution[] {
  const isThird = isThirdDevice(status)
  // The URL alone gets it no token, and the object is encrypted for it only from the next write on.
  const isHarmless =
    isThird && ["not_configured", "unreadable"].includes(status.storageWitness ?? "")
  const problem = isHarmless ? null : storageProblemOf(status)
  // From the first weighted votes on, the object proves its writer to every device.
  const isEndorsed =
    status.storageWitnessEndorsed === true ||
    status.members.some(({ votes }) => votes !== undefined)
  const peers = otherDevices(status).filter(isFull)
  const replaced = replacedDevices(status)
  const voters = peers.filter((one) => isVoter(one) && !replaced.includes(one))
  // The storage still votes for a while after the last peer has left.
  const hasStarted = peers.length > 0 || isChangingVotes(status)
  const isComplete = hasVotingStorage(status)
  // A device knows the one that it has invited, and the one that has invited it.
  const self = status.members.find((one) => one.self)
  const isLinked = ({ id, invitedBy }: AdviceMember): boolean =>
    self !== undefined && (invitedBy === self.id || self.invitedBy === id)
  const strangers = voters.filter((one) =>
    isInviting ? !one.connected : isStranger(one) && !isLinked(one),
  )
  const isPair = peers.length === 1 && !isInviting
  const leaders = isChangingVotes(status) ? [] : peers.filter(({ id }) => id === status.leader)
  const candidates: readonly (readonly [applies: boolean, Precaution])[] = [
    [problem !== null, { type: "fix-storage", problem: problem ?? "" }],
    [isInviting, { type: "prepare-newcomer", devices: [] }],
    [!hasStarted && !isInviting, { type: "invite", devices: [] }],
    [
      hasStarted && !isComplete && problem === null,
      // Only the leader gives the storage its vote, and only if it has the URL.
      { type: "finish-setup", devices: namesOf(leaders) },
    ],
    [
      isThird && voters.length > 0 && !hasStandby(status),
      { type: "stay-near", devices: namesOf(voters), allowsStandby },
    ],
    [
      strangers.length > 0 && !isEndorsed,
      { type: "meet", devices: namesOf(strangers), ...(isPair && { isPair }) },
    ],
  ]
  return candidates.flatMap(([applies, precaution]) => (applies ? [precaution] : []))
}

const hasStandby = ({ standby }: AdviceStatus): boolean =>
  standby === "ready" || standby === "active"
const isStorage = ({ id }: AdviceMember): boolean => isStorageWitness(id)
