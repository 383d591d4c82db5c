/** Decides which fallback the user is advised to set up, before the device needs it. */

import type { ReplayPolicy } from "../oauth/types.ts"
import type { MemberStatus } from "../ports/coordinator.ts"
import type { StandbyAssessment } from "./second-login.ts"

/** See `ClusterStatus.fallbackAdvice`. */
export type FallbackAdvice = "standby-login" | "witness"

export interface AdviceFacts extends StandbyAssessment {
  readonly members: readonly Pick<MemberStatus, "capability" | "role" | "self">[]
  readonly policy: ReplayPolicy["type"] | null
  /** False under `fallback: "never"`. */
  readonly isEnabled: boolean
  /** True if this device holds a shared login that the server hasn't rejected. */
  readonly hasLogin: boolean
  /** True if this device has a standby login that works. */
  readonly hasStandby: boolean
}

/** Returns null if the device needs no fallback, or can't have one. */
export function adviseFallback(facts: AdviceFacts): FallbackAdvice | null {
  const { hasLogin, hasStandby, isEnabled, members, policy, singleGrant, standbyRisk } = facts
  if (!isEnabled || !hasLogin || hasStandby) return null
  // At such a server every device refreshes the shared login by itself.
  if (policy === "multi-use") return null
  if (!members.some(({ capability, self }) => self && capability === "full")) return null
  const others = members.filter(({ self }) => !self)
  // A witness is the fallback that the user has chosen.
  if (others.some(({ capability }) => capability === "witness")) return null
  // The only voter needs one too, because it hands its vote to another full member when it closes.
  if (!others.some(({ capability, role }) => capability === "full" || role === "voter")) return null
  const isHarmful = singleGrant === true || standbyRisk === "limit" || standbyRisk === "suspected"
  return isHarmful ? "witness" : "standby-login"
}
