/** How often the refresh token was sent under an in-doubt refresh lock. */

import type { CauseCode } from "../oauth/types.ts"

/**
 * The number of requests. It is `unknown` if the disk was restored, the cluster was recovered, or
 * another member may have used the refresh token.
 */
export type SendCount = number | "unknown"

/** The cause of an in-doubt refresh if the journal shows that the token may have been sent. */
export const SENT_BEFORE_CAUSE: CauseCode = "sent_before"

/** True if the token was, or may have been, sent more than once. */
export function isResent(count: SendCount): boolean {
  return count === "unknown" || count > 1
}

/**
 * True if the holder's journal has each request, and no other member has sent the token. Otherwise
 * only the user may have it sent again.
 */
export function hasKnownHistory(doubt: {
  readonly cause: CauseCode
  readonly sends: SendCount
}): boolean {
  const isDisputed = doubt.cause === SENT_BEFORE_CAUSE && isResent(doubt.sends)
  return doubt.sends !== "unknown" && !isDisputed
}

/** The log's count only grows in this order, in which `unknown` comes after the first request. */
export function rankOfSends(count: SendCount): number {
  return count === "unknown" ? 1.5 : count
}

/**
 * Returns the count to report, with {@link SENT_BEFORE_CAUSE}, if the journal doesn't match the
 * log's because its disk was restored. The log accepts it as newer.
 */
export function disputing(logged: SendCount): SendCount {
  if (logged === "unknown") return 2
  return logged > 1 ? logged + 1 : "unknown"
}
