/**
 * Which members of a status are the user's devices. The storage witness is a member, but it isn't a
 * device: it keeps no login, and can't be opened, started, stolen or restored.
 */

import { isStorageWitness } from "../refresh/state/member-id.ts"
import { numberedName } from "../refresh/state/member-name.ts"
import type { AdviceMember, AdviceStatus } from "./advice-types.ts"

interface Listed {
  readonly id: string
  readonly self: boolean
}

/**
 * True if this device's files were restored or copied, and no other device has confirmed them yet.
 * Its members then say nothing about who else uses the login: the original may, for example.
 */
export function isRestored(status: {
  readonly cause: string | null
  readonly restoredFrom?: number | undefined
}): boolean {
  return status.cause === "restored" || status.restoredFrom !== undefined
}

/** Returns the user's other devices: all members except this one and the storage witness. */
export function otherDevices<M extends Listed>(status: {
  readonly members: readonly M[]
}): readonly M[] {
  return status.members.filter(({ id, self }) => !self && !isStorageWitness(id))
}

/** Returns the other devices that can't be reached. Only these are worth opening. */
export function absentDevices(status: Pick<AdviceStatus, "members">): readonly AdviceMember[] {
  return otherDevices(status).filter(({ connected }) => !connected)
}

/** Returns the devices that this one refuses because their quorate is too old. */
export function refusedDevices({
  members,
}: Pick<AdviceStatus, "members">): readonly AdviceMember[] {
  return members.filter(({ turnedAway }) => turnedAway === "wrong_version")
}

/** True if the member has never connected to this one. It may still have been seen in the log. */
export const isStranger = ({ connected, lastSeen, neverMet }: AdviceMember): boolean =>
  !connected && (neverMet === true || lastSeen === null)
export const isFull = ({ capability = "full" }: AdviceMember): boolean => capability === "full"
export const isVoter = ({ role = "voter" }: AdviceMember): boolean => role === "voter"
/** The devices behind an error have no names of their own, and share a description. */
export const namesOf = (members: readonly AdviceMember[]): readonly string[] => [
  ...new Set(members.map(({ name }) => name)),
]

/**
 * True if this device has parted from others, which may still have a login. A server that allows one
 * grant for each user revokes theirs when this device logs in.
 */
export function mayEndOthersLogin(
  status: Pick<AdviceStatus, "hasLeft" | "members" | "wasLinked">,
): boolean {
  return status.wasLinked === true || (status.hasLeft === true && otherDevices(status).some(isFull))
}

export function mayRefresh({ members }: Pick<AdviceStatus, "members">): boolean {
  return members.some((one) => one.self && isFull(one))
}

/**
 * Returns the members that are probably earlier installations on this computer: they have its name,
 * joined before it, and have never met it. Only the user knows, because two computers can have the
 * same host name.
 */
export function replacedDevices({
  members,
}: Pick<AdviceStatus, "members">): readonly AdviceMember[] {
  const self = members.find((one) => one.self)
  if (self === undefined) return []
  // The members are in the order of their admission, which numbers a name that is taken.
  const earlier = otherDevices({ members: members.slice(0, members.indexOf(self)) })
  const wanted = namesOf(earlier).find((name) => isNumbered(self.name, name)) ?? self.name
  return earlier.filter(
    (one) =>
      (one.name === wanted || isNumbered(one.name, wanted)) &&
      isStranger(one) &&
      one.id !== self.invitedBy,
  )
}

function isNumbered(name: string, original: string): boolean {
  const number = Number(/-(\d+)$/.exec(name)?.[1])
  return number >= 2 && name === numberedName(original, number)
}
