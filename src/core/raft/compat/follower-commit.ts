/**
 * A follower's own commit rule. It only serves old leaders, which send `leader-durable` and then
 * don't announce the commit index to a follower that can work it out. Today's leader never sends
 * that message, and its followers commit only what it has announced (Raft §5.3).
 *
 * Last release that needs this: 0.4.0.
 */

import { isTwoVoterMajority } from "../quorum.ts"
import { isVoter, type State } from "../state.ts"
import type { LeaderDurable } from "../types.ts"

/**
 * The leader reports that more of the log is on its disk. Late and repeated reports change nothing.
 */
export function receiveLeaderDurable(s: State, { term, index }: LeaderDurable): void {
  if (s.leaderDurable.term === term && s.leaderDurable.index >= index) return
  s.leaderDurable = { term, index }
  advanceFollowerCommit(s)
}

/**
 * Commits entries of this term that are on the disks of a majority (§5.4.2). It doesn't matter
 * which node does the counting. In a cluster where two nodes are a majority, this node can count
 * itself and its leader: an entry of this term came from that leader, which never drops it.
 */
export function advanceFollowerCommit(s: State): void {
  const { term, index } = s.leaderDurable
  if (s.role.type !== "follower" || term !== s.hard.term) return
  if (!isVoter(s) || !isTwoVoterMajority(s.log.config)) return
  const both = Math.min(index, s.durability.index)
  if (both > s.commit && s.log.termAt(both) === term) s.commit = both
}
