/**
 * What a device knows that its silent departure would cost. It can never prove that there is no
 * cost, so the action `sign-out` has a warning even without any of these.
 */

import { areQuorum } from "../refresh/votes.ts"
import type { AdviceStatus } from "./advice-types.ts"
import { otherDevices } from "./devices.ts"

/** In the order of their sentences in the warning. */
export const SIGN_OUT_RISKS = [
  "tokens", // only this device may have the valid refresh token
  "quorum", // the others need its vote
  "dependents", // it is the last full device, and others get their tokens from it
  "revocation", // the server hasn't confirmed one that the user asked for
] as const

export type SignOutRisk = (typeof SIGN_OUT_RISKS)[number]

/** @param known what the member adds, because its status doesn't show it. */
export function signOutRisksOf(
  status: AdviceStatus,
  known: Partial<Record<SignOutRisk, boolean>> = {},
): readonly SignOutRisk[] {
  const { cause, holder, members, unendedSince } = status
  const isNeeded = cause !== "removed" && otherDevices(status).length > 0
  const shown: typeof known = {
    tokens: isNeeded && members.some(({ id, self }) => self && id === holder),
    quorum: isNeeded && !areQuorum(members, ({ self }) => !self),
    revocation: unendedSince !== undefined,
  }
  return SIGN_OUT_RISKS.filter((risk) => shown[risk] === true || known[risk] === true)
}
