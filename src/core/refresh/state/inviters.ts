/**
 * Derives from the audit log who invited each member, directly or indirectly. A returning device
 * isn't invited again: if it has lost its log, any reachable member gives it a new ID.
 */

import type { AuditLog, MemberId } from "../types.ts"
import { auditRows } from "./audit-log.ts"
import { publicKeyFromMemberId } from "./member-id.ts"
import { firstIdOf } from "./members.ts"

export interface Invitation {
  readonly by: MemberId
  /** The server's time. */
  readonly atMs: number
}

/**
 * Returns the invitations by the key of the invited device. Founders have none, and the invitations
 * in the oldest lines are forgotten.
 */
export function invitersOf({ lines, older }: AuditLog): ReadonlyMap<string, Invitation> {
  const inviters = new Map<string, Invitation>()
  const removed = new Set<string>()
  for (const { atMs, by, member, what } of auditRows([...older, ...lines])) {
    if (what !== "admit" && what !== "remove") continue
    const id = member ?? by
    const key = publicKeyFromMemberId(id)
    if (what === "remove") {
      inviters.delete(key)
      removed.add(key)
    } else if (id === firstIdOf(key) || removed.delete(key)) inviters.set(key, { by, atMs })
  }
  return inviters
}

export interface InvitedDevice {
  readonly id: MemberId
  readonly self: boolean
  readonly invitedBy?: MemberId | undefined
}

/**
 * Returns the devices that the `inviters` have invited, directly or through others. Leaves out this
 * device, the devices in `kept`, and all devices that these have invited. The user is at this
 * device, and knows whom it has invited.
 */
export function transitiveInvitees<T extends InvitedDevice>(
  inviters: readonly MemberId[],
  devices: readonly T[],
  kept: readonly MemberId[] = [],
): readonly T[] {
  const keys = new Set(inviters.map(publicKeyFromMemberId))
  const stays = new Set(kept.map(publicKeyFromMemberId))
  const direct = devices.filter(({ id, invitedBy, self }) => {
    const isTheirs = invitedBy !== undefined && keys.has(publicKeyFromMemberId(invitedBy))
    return (
      isTheirs &&
      !self &&
      !stays.has(publicKeyFromMemberId(id)) &&
      !keys.has(publicKeyFromMemberId(id))
    )
  })
  if (direct.length === 0) return []
  const ids = direct.map(({ id }) => id)
  return [...direct, ...transitiveInvitees([...inviters, ...ids], devices, kept)]
}
