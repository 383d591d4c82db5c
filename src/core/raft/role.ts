/**
 * Makes a node a follower, and starts or ends its search for a leader. The callers decide when a
 * node has to step down.
 */

import { shortenTimeoutIfFast } from "./election-timeout.ts"
import {
  drawElectionDelay,
  NO_FAILED_SEARCHES,
  saveHardState,
  settleProposal,
  type State,
} from "./state.ts"
import type { NodeId, Term } from "./types.ts"

/** Proposals that were waiting at this leader may still be committed under the next one. */
function releasePending(s: State): void {
  if (s.role.type !== "leader") return
  for (const [index, id] of s.role.pending) settleProposal(s, id, "unknown", index)
}

/**
 * How long a node looks for a leader, in election timeouts, before it rests until something
 * happens.
 */
const SEARCH_TIMEOUTS = 8

/** Starts or continues to look for a leader, because something needs one. */
export function searchLeader(s: State): void {
  if (s.searchUntil === null) {
    s.attempts = 0
    drawElectionDelay(s)
  }
  s.searchUntil = s.now + SEARCH_TIMEOUTS * s.timeoutMs
}

/** The node has found a leader. The next search starts from the beginning. */
export function recordLeaderFound(s: State): void {
  if (s.waitingForLeaderSince !== null) shortenTimeoutIfFast(s, s.waitingForLeaderSince)
  s.waitingForLeaderSince = null
  s.hasOwnDemand = false
  s.failedSearches = NO_FAILED_SEARCHES
  // A delay that was drawn from a longer timeout would hold up the next election.
  if (s.attempts === 0 && s.electionDelay <= 2 * s.timeoutMs) return
  s.attempts = 0
  drawElectionDelay(s)
}

/**
 * Within a term a node keeps its vote (Raft §5.2). Only a higher term clears it.
 *
 * @defaultValue the present term
 */
export function becomeFollower(s: State, term: Term = s.hard.term): void {
  releasePending(s)
  if (term > s.hard.term || s.role.type === "leader") searchLeader(s)
  if (term > s.hard.term) saveHardState(s, { term, votedFor: null })
  s.role = { type: "follower" }
  s.leader = null
  drawElectionDelay(s)
}

/**
 * A leader of this term has sent a message. If this node was a candidate in the same term, it has
 * lost.
 */
export function followLeader(s: State, leader: NodeId): void {
  if (s.role.type !== "follower") becomeFollower(s)
  s.leader = leader
  s.leaderSeenAt = s.now
  recordLeaderFound(s)
  searchLeader(s)
  s.leaderTrustedUntil = s.now + s.timeoutMs
  s.electionAt = s.now + s.electionDelay
}
