/**
 * Applies the rule of `core/refresh/token-request.ts` to a session's tokens, together with the
 * refresh rate limit. The CLI also uses it when it reads a profile without a session.
 */

import { createHash } from "node:crypto"

import { expiryDateMs, remainingLifetimeMs } from "../../core/base/expiry.ts"
import { REFRESH_LIMIT_WINDOW_MS } from "../../core/refresh/state/refresh-limit.ts"
import {
  type Candidate,
  type TokenRequirement,
  type UnmetOption,
  findUnmetOption,
} from "../../core/refresh/token-request.ts"
import type { TokenVersion } from "../../core/refresh/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { ClusterStatus, CurrentToken } from "../../core/ports/coordinator.ts"
import { publicToken } from "./token-types.ts"
import type { IdToken, Token } from "./types.ts"

/** The issue time of a token is only known to a second, the resolution of the `Date` header. */
const ISSUE_TIME_ERROR_MS = 1_000

/** Returns true if this caller needs no refresh. The token lives for another `leftMs`. */
export function tokenFits(
  accessToken: string,
  leftMs: number,
  requirement: TokenRequirement,
): boolean {
  return (
    leftMs > 0 &&
    findUnmetOption(toTokenCandidate(accessToken, leftMs, requirement), requirement) === null
  )
}

/** A token with less time left is about to expire: a minute, or a tenth of a short life, in ms. */
export function lastMomentsMs({ lifetimeMs = 0 }: Pick<CurrentToken, "lifetimeMs">): number {
  return Math.min(Math.floor(lifetimeMs / 10), 60_000)
}

export function toTokenCandidate(
  accessToken: string,
  leftMs: number,
  { rejected }: TokenRequirement,
): Candidate {
  return { leftMs, isRejected: isRejected(accessToken, rejected) }
}

/** True if other members may have a newer token than this process. */
export function mayHaveStaleToken({ generation, members, quorum }: ClusterStatus): boolean {
  return !quorum || members.some((member) => (member.generation ?? 0) > generation)
}

/**
 * True if another member obtained the token before `uptimeMs`. Null if the issue time is unknown,
 * as it is for tokens from a gateway.
 */
export function wasIssuedBefore(token: CurrentToken, uptimeMs: number): boolean | null {
  if (token.refreshedHere) return false
  if (token.held === undefined) return null
  return token.held.forLifeMs - REFRESH_LIMIT_WINDOW_MS < uptimeMs - ISSUE_TIME_ERROR_MS
}

/**
 * Returns for how many more ms a refresh is held back if its reason is `unmet`, which is what the
 * token lacks for a caller. Returns 0 if one may be made now.
 */
export function refreshHoldRemainingMs(
  { endsAtUptimeMs, held }: Pick<CurrentToken, "endsAtUptimeMs" | "held">,
  unmet: UnmetOption,
  clock: Pick<Clock, "uptimeMs">,
): number {
  if (held === undefined) return 0
  const untilMs = unmet === "minTtlMs" ? held.forLifeMs : held.onDemandMs
  const leftMs = untilMs - clock.uptimeMs()
  // Some servers give no new token before the current one expires. With all other servers, a
  // refresh is held back for a minute at most.
  const mostMs = Math.max(endsAtUptimeMs - clock.uptimeMs(), REFRESH_LIMIT_WINDOW_MS)
  // If `leftMs` is more than a minute above `mostMs`, it was saved before the machine restarted,
  // and means nothing now. If it is less than that above, the server's time was corrected.
  return leftMs <= mostMs + REFRESH_LIMIT_WINDOW_MS ? Math.min(Math.max(leftMs, 0), mostMs) : 0
}

/**
 * Returns the current token if it lacks something that the caller wants, but no refresh may be made
 * for that now. Returns null otherwise.
 */
export function bestTokenWhileRateLimited(
  token: CurrentToken,
  leftMs: number,
  requirement: TokenRequirement,
  clock: Clock,
): Token | null {
  const unmet = findUnmetOption(
    toTokenCandidate(token.accessToken, leftMs, requirement),
    requirement,
  )
  const isUsable = leftMs > 0 && token.accessToken !== ""
  if (!isUsable || unmet === null || refreshHoldRemainingMs(token, unmet, clock) === 0) return null
  return tokenForCaller(token, "cache", leftMs, requirement, clock)
}

/** Returns the token for this caller, and says what it lacks. */
export function tokenForCaller(
  token: CurrentToken,
  source: Token["source"],
  leftMs: number,
  requirement: TokenRequirement,
  clock: Clock,
): Token {
  const unmet = findUnmetOption(
    toTokenCandidate(token.accessToken, leftMs, requirement),
    requirement,
  )
  if (unmet === null) return publicToken(token, source, clock)
  const refreshableAt = Math.round(clock.wallMs() + refreshHoldRemainingMs(token, unmet, clock))
  return Object.assign(publicToken(token, source, clock), { unmet, refreshableAt })
}

/** Returns the current ID token if it is valid for at least `minTtlMs` more. */
export function validIdToken(
  token: Pick<CurrentToken, "idToken"> | null,
  clock: Clock,
  minTtlMs = 0,
): IdToken | null {
  const idToken = token?.idToken ?? null
  if (idToken === null) return null
  const leftMs = remainingLifetimeMs(idToken, clock)
  if (leftMs <= 0 || leftMs < minTtlMs) return null
  return { idToken: idToken.text, expiresAt: expiryDateMs(idToken, clock) }
}

export function isRejected(accessToken: string, rejected: string | undefined): boolean {
  if (rejected === undefined) return false
  if (!rejected.startsWith("sha256:")) return rejected === accessToken
  const digest = createHash("sha256").update(accessToken).digest("hex")
  return rejected.slice("sha256:".length).toLowerCase() === digest
}

/** True if both have the same version, or if both are null. */
export function isSameToken(a: TokenVersion | null, b: TokenVersion | null): boolean {
  return a?.epoch === b?.epoch && a?.generation === b?.generation
}
