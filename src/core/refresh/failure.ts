/** What the log knows about a failed attempt beyond its cause. */

import { omitUndefined } from "../base/defined.ts"
import type { CauseCode, RefusalReason } from "../oauth/types.ts"

/**
 * How often the server has rejected a refresh of the current pair for a reason that says nothing
 * against the refresh token. Each report continues the count of the previous one. So the count
 * isn't lost after a restart, in a snapshot, or after an attempt that never reached the server.
 * `planner/refusals.ts` decides when the next attempt is made.
 */
export interface Refusals {
  /** One is added if the access token had already expired at the first rejection. At most 9. */
  readonly attempts: number
  readonly reason: RefusalReason
  /** Short names of the networks from which the rejected requests came, the last one first. */
  readonly networks: readonly string[]
  /** True if the newest attempt failed for another reason, such as a lost connection. */
  readonly isOlder: boolean
  /** True if the cause names that other reason. In older entries it names the first one. */
  readonly hasLaterCause?: boolean | undefined
}

export interface FailureDetails {
  /** If this is set, the cause is that of the newest rejection, unless `hasLaterCause` is set. */
  readonly refusals?: Refusals | undefined
  /**
   * The delay that the server has asked for in `Retry-After`, if no `delayMs` can express it. The
   * log rounds it up to minutes.
   */
  readonly askedMs?: number | undefined
}

export interface Failure extends FailureDetails {
  readonly cause: CauseCode
}

/** Returns undefined if the failure has no details. */
export function detailsOf({ askedMs, refusals }: FailureDetails): FailureDetails | undefined {
  return askedMs === undefined && refusals === undefined
    ? undefined
    : omitUndefined({ askedMs, refusals })
}

/** Returns the cause that users and programs see. */
export function causeForDisplay(
  cause: CauseCode | null,
  { refusals }: FailureDetails = {},
): CauseCode | null {
  if (refusals === undefined || refusals.hasLaterCause === true) return cause
  return `refused_${refusals.reason}_${cause}`
}
