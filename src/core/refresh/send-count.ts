/**
 * Encodes and decodes how often the refresh token was sent under an in-doubt refresh lock. The log
 * stores that as the number `sends`, which only grows. 2 stands for an unknown history, because
 * releases before 0.5.0 always stop there. So a holder whose journal has each of its requests
 * counts on from 3.
 */

import type { CauseCode } from "../oauth/types.ts"

export type SendCount =
  /** The holder's journal has each of these requests, and no other member has sent the token. */
  | { readonly type: "counted"; readonly requests: number }
  /**
   * The disk was restored, the cluster was recovered, or another member may have used the refresh
   * token. Only the user may have it sent again.
   */
  | { readonly type: "unknown" }
  /**
   * The log counted these requests, but the holder's journal has others, so its disk was restored.
   * Only the user may have the token sent again.
   */
  | { readonly type: "disputed"; readonly requests: number }

/** The cause of an in-doubt refresh if the journal shows that the token may have been sent. */
export const SENT_BEFORE_CAUSE: CauseCode = "sent_before"

const UNKNOWN = 2

/** @param doubt null if the refresh isn't in doubt. The log has counted no request then. */
export function sendCountOf(
  doubt: { readonly cause: CauseCode; readonly sends: number } | null | undefined,
): SendCount {
  const { cause, sends = 0 } = doubt ?? {}
  if (sends < UNKNOWN) return { type: "counted", requests: sends }
  if (sends === UNKNOWN) return { type: "unknown" }
  return { type: cause === SENT_BEFORE_CAUSE ? "disputed" : "counted", requests: sends - 1 }
}

/** A disputed count must be stored with {@link SENT_BEFORE_CAUSE}. */
export function encodeSendCount(count: SendCount): number {
  if (count.type === "unknown") return UNKNOWN
  return count.requests < UNKNOWN ? count.requests : count.requests + 1
}

/** True if the token was, or may have been, sent more than once. */
export function isResent(count: SendCount): boolean {
  return count.type === "unknown" || count.requests > 1
}

/**
 * Returns the count to report if the journal doesn't match the log's. The log accepts it as newer.
 */
export function disputing(logged: SendCount): SendCount {
  if (logged.type === "unknown") return { type: "disputed", requests: 2 }
  return isResent(logged)
    ? { type: "disputed", requests: logged.requests + 1 }
    : { type: "unknown" }
}
