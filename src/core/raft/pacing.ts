/** How often a leader sends a heartbeat, how long followers wait for one, and how much is sent. */

import type { RaftOptions } from "./types.ts"

/** Fits both one machine and a home network: a lost leader is noticed after 1 to 2 seconds. */
export const DEFAULT_RAFT_TIMING: Omit<RaftOptions, "self"> = {
  electionMs: 1_000,
  heartbeatMs: 200,
  appendBytesMax: 64 * 1_024,
  pendingMax: 64,
}
