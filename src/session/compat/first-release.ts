/**
 * What a session does differently for the devices and profiles of the first release.
 *
 * Last release that needs this: 0.1.0.
 */

import type { MemberStatus } from "../../core/ports/coordinator.ts"
import type { JoinReply } from "../../io/wire/pairing.ts"

/** What 0.1.0 used if the user named no address. No other machine can reach it. */
export const LISTEN_OF_0_1_0: readonly string[] = ["/ip4/127.0.0.1/tcp/0"]

export function hasOldRelease(members: readonly MemberStatus[]): boolean {
  return members.some(({ release }) => release === "0.1.0")
}

/**
 * Devices that run 0.1.0 can't read reasons that are newer than they are. For `failed` they send
 * the user to the inviting device, which shows the real reason.
 */
export function forRelease010(reply: JoinReply): JoinReply {
  const isNew = reply.type === "refused" && reply.reason === "outdated"
  return isNew ? { ...reply, reason: "failed" } : reply
}
