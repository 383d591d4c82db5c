/**
 * Names the login that a button would give up, so that an old button can't give up a later one.
 * Epochs begin again in each cluster, but a device has new keys in each.
 */

import { publicKeyFromMemberId } from "../refresh/state/member-id.ts"
import type { Epoch, MemberId } from "../refresh/types.ts"
import type { AdviceStatus } from "./advice-types.ts"

const REVOKING = " revoking"

/** @param isRevoking true if a pending revocation would be given up too. */
export function loginName(self: MemberId | undefined, epoch: Epoch, isRevoking = false): string {
  const key = self === undefined ? "" : publicKeyFromMemberId(self)
  return `${key} ${epoch}${isRevoking ? REVOKING : ""}`
}

export function loginNameOf({ epoch = 0, formerId, members, unendedSince }: AdviceStatus): string {
  const self = formerId ?? members.find((one) => one.self)?.id
  return loginName(self, epoch, unendedSince !== undefined)
}

export function includesRevocation(name: string): boolean {
  return name.endsWith(REVOKING)
}

/**
 * True if the device has neither changed its cluster nor got a login since the user saw `named`.
 * That epoch may be higher, because the disk also has the entries that a status doesn't show yet.
 */
export function isStillThatLogin(named: string, present: string): boolean {
  const [[key, epoch], [presentKey, presentEpoch]] = [named.split(" "), present.split(" ")]
  return key === presentKey && Number(epoch) >= Number(presentEpoch)
}
