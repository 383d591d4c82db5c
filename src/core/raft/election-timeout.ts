/**
 * The election timeout: how long a node waits for a leader before it asks the others for their
 * votes.
 */

import type { State } from "./state.ts"
import type { Millis } from "./types.ts"

/** The election timeout grows up to this many times `electionMs`. */
const LONGEST = 10
/** If a response takes less than this share of the election timeout, the timeout is too long. */
const SHORT_SHARE = 1 / 8

/**
 * Nodes that should have responded did not. They may be gone. But if the network or a machine is
 * slow, no leader could ever be elected or stay in office with the same timeout.
 */
export function lengthenTimeout(s: State): void {
  s.timeoutMs = Math.min(2 * s.timeoutMs, LONGEST * s.options.electionMs)
}

/** A node has responded to a message that was sent at `sentAt`. */
export function shortenTimeoutIfFast(s: State, sentAt: Millis): void {
  if (s.now - sentAt >= SHORT_SHARE * s.timeoutMs) return
  s.timeoutMs = Math.max(s.timeoutMs / 2, s.options.electionMs)
}
