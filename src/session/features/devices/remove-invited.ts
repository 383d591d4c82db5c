/**
 * Removes the devices that a removed device had invited, directly or through others, because a
 * thief can use a stolen device to invite another. If one removal fails, the next ones are made all
 * the same. Also finds the devices whose inviter is unknown, since the log forgets old invitations.
 */

import { transitiveInvitees } from "../../../core/refresh/state/inviters.ts"
import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import type { ClusterStatus, Coordinator, MemberStatus } from "../../../core/ports/coordinator.ts"
import type { InvitedMember, RemovalOptions } from "../../contracts/types.ts"

/** Call this after `id` was removed, because until then it can still invite. */
export async function removeInvited(
  coordinator: Coordinator,
  id: string,
  { compromised = false, holderIsGone = false, keep, withInvited = compromised }: RemovalOptions,
): Promise<readonly InvitedMember[]> {
  const foundMembers = new Map<string, InvitedMember>()
  // Reads the member list again each time, because an invited device can itself invite more until
  // it is removed.
  const next = (): MemberStatus | undefined =>
    transitiveInvitees([id, ...foundMembers.keys()], coordinator.status().members, keep)[0]
  for (let member = next(); member !== undefined; member = next()) {
    const removed = withInvited && (await isRemoved(coordinator, member.id, holderIsGone))
    foundMembers.set(member.id, { id: member.id, name: member.name, removed })
  }
  return [...foundMembers.values()]
}

/**
 * Returns the other devices whose inviter the log doesn't name: founders, and devices whose entry
 * was pushed out by newer ones. A thief can push out the entry of a device by inviting and removing
 * many others.
 */
export function membersWithUnknownInviter(
  { members }: Pick<ClusterStatus, "members">,
  keep: readonly string[] = [],
): readonly MemberStatus[] {
  const stays = new Set(keep.map(publicKeyFromMemberId))
  return members.filter(
    ({ id, invitedBy, self }) =>
      !self && invitedBy === undefined && !stays.has(publicKeyFromMemberId(id)),
  )
}

async function isRemoved(
  coordinator: Coordinator,
  id: string,
  holderIsGone: boolean,
): Promise<boolean> {
  try {
    await coordinator.run("remove", { member: id, holderIsGone })
    return true
  } catch {
    // The device may have left by itself. If it is refreshing, or if there is no quorum, it is
    // still a member, and the result says that it wasn't removed.
    return !coordinator
      .status()
      .members.some((member) => publicKeyFromMemberId(member.id) === publicKeyFromMemberId(id))
  }
}
