/**
 * Names the login that a button would give up, so that an old button can't give up a later one.
 * Epochs begin again in each cluster, but a device has new keys in each.
 */

import { publicKeyFromMemberId } from "../refresh/state/member-id.ts"
import type { Epoch, MemberId } from "../refresh/types.ts"
import type { AdviceStatus } from "./advice-types.ts"

export function loginName(self: MemberId | undefined, epoch: Epoch): string {
  return `${self === undefined ? "" : publicKeyFromMemberId(self)} ${epoch}`
}

export function loginNameOf({ epoch = 0, members }: AdviceStatus): string {
  return loginName(members.find(({ self }) => self)?.id, epoch)
}

/**
 * True if the device has neither changed its cluster nor got a login since the user saw `named`.
 * That epoch may be higher, because the disk also has the entries that a status doesn't show yet.
 */
export function isStillThatLogin(named: string, present: string): boolean {
  const [[key, epoch], [presentKey, presentEpoch]] = [named.split(" "), present.split(" ")]
  return key === presentKey && Number(epoch) >= Number(presentEpoch)
}
