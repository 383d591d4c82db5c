/**
 * Decides when a node looks for a leader and for how long, so that an idle cluster sends nothing
 * and sets no timer. `election.ts` decides how a leader is elected.
 *
 * Raft's safety needs no clock, and heartbeats only help to notice a dead leader sooner. So silence
 * matters only while something is unfinished. A leader that dies while the cluster is idle is
 * noticed by the first node that needs it.
 *
 * The nodes don't have to agree that the cluster is idle. A follower becomes quiescent when its log
 * is committed and none of its own proposals is waiting. A leader stops sending heartbeats when all
 * nodes that it can reach have acknowledged the commit index, because from then on they are
 * quiescent. Five things wake a node: a demand or a proposal, a message, a peer that connects, a
 * peer that disconnects while something is unfinished, and the end of a sleep.
 */

import { preCampaign } from "./election.ts"
import { isQuorum } from "./quorum.ts"
import { isAwaitingQuorum, probeAgain, quorumHeardAt, reportCommitAgain } from "./replication.ts"
import { becomeFollower, searchLeader } from "./role.ts"
import {
  isSelfOnlyVoter,
  isPromotable,
  NO_FAILED_SEARCHES,
  sendLeaderProbe,
  type State,
} from "./state.ts"
import type { Millis, NodeId } from "./types.ts"

/**
 * A live leader responds immediately. If the leader stays silent for this share of an election
 * timeout, the node that needs it starts looking for another one.
 */
const ANSWER_SHARE = 0.5
/**
 * After a search that found no leader, a new demand starts no other search for this many election
 * timeouts. The backoff doubles each time, up to `PAUSE_TIMEOUTS_MAX`.
 */
const PAUSE_AFTER_FAILURE_TIMEOUTS = 4
const PAUSE_TIMEOUTS_MAX = 64
/** An ordinary failover succeeds within this many attempts, and doesn't involve the learners. */
const ATTEMPTS_WITHOUT_LEARNERS = 2

/** When a node that isn't the leader starts looking for one. Infinity if it doesn't need one. */
export function nextSearchAt(s: State): Millis {
  const promotable = isPromotable(s)
  const { leader, waitingForLeaderSince, role, timeoutMs } = s
  // The only voter needs no other node's vote.
  if (role.type === "follower" && leader === null && promotable && isSelfOnlyVoter(s)) return s.now
  if (s.searchUntil === null) return Infinity
  const answerBy =
    waitingForLeaderSince === null || leader === null
      ? Infinity
      : waitingForLeaderSince + ANSWER_SHARE * timeoutMs
  const open = !isFinished(s) || isSelfOnlyVoter(s)
  const wants = leader === null ? promotable || waitingForLeaderSince !== null : promotable && open
  return wants ? Math.min(answerBy, s.electionAt) : answerBy
}

/**
 * True if this node has the whole log and all of it is committed, as far as this node knows.
 *
 * A leader that isn't a voter in this log was removed, or this node lacks the entry that made it a
 * voter. Consider a device that is far behind, and whose leader leaves the cluster permanently
 * before it has sent the rest. If the device became quiescent, it would keep its old token, and
 * reject the next leader as an unknown peer because that one joined in an entry that it lacks.
 */
function isFinished({ commit, leader, log }: State): boolean {
  const isLeaderKnown = leader === null || log.config.voters.includes(leader)
  return log.lastIndex <= commit && isLeaderKnown
}

/**
 * Makes one attempt to find a leader. Gives up if the search has taken too long or too few voters
 * can be reached.
 */
export function tryToFindLeader(s: State): void {
  const hopeless = s.searchUntil === null || s.now >= s.searchUntil || !isQuorumNear(s)
  if (hopeless && !isSelfOnlyVoter(s)) giveUpSearch(s)
  else if (isPromotable(s)) preCampaign(s)
  else askNextVoter(s)
  if (s.hasOwnDemand && (hopeless || s.attempts > ATTEMPTS_WITHOUT_LEARNERS)) callLearners(s)
}

/**
 * Stops looking. A cluster without a quorum is as quiet as an idle one until something needs a
 * decision.
 */
function giveUpSearch(s: State): void {
  s.failedSearches = { count: s.failedSearches.count + 1, at: s.now }
  becomeFollower(s)
  s.searchUntil = null
  s.waitingForLeaderSince = null
}

/**
 * This node's configuration may be outdated, and its learners may be voters by now. They would not
 * campaign unasked. A node that was only called calls no learners, so calls can't circulate.
 */
function callLearners(s: State): void {
  s.hasOwnDemand = false
  for (const id of s.log.config.learners) {
    if (id !== s.options.self && !s.down.has(id)) sendLeaderProbe(s, id)
  }
}

/**
 * A node that can't be elected asks the voters one by one to find a leader. If it asked them all at
 * once, they would campaign against each other.
 */
function askNextVoter(s: State): void {
  const voters = s.log.config.voters.filter((id) => !s.down.has(id))
  const to = voters[s.attempts % voters.length]
  s.attempts += 1
  becomeFollower(s)
  if (to !== undefined) sendLeaderProbe(s, to)
}

/**
 * Called when this node needs a decision by the cluster. Returns true if the known leader still has
 * time to respond, or if a search for another one begins. Returns false if the last search failed a
 * moment ago.
 */
export function ensureLeaderSearch(s: State): boolean {
  if (s.role.type === "leader" || s.waitingForLeaderSince !== null) return true
  if (s.searchUntil === null && s.leader === null && isTooSoon(s)) return false
  s.waitingForLeaderSince = s.now
  searchLeader(s)
  const isLost = s.leader === null || s.down.has(s.leader)
  if (isLost && s.role.type === "follower") tryToFindLeader(s)
  return s.searchUntil !== null
}

function isTooSoon({ failedSearches, options, now }: State): boolean {
  const pause = Math.min(
    PAUSE_AFTER_FAILURE_TIMEOUTS * 2 ** (failedSearches.count - 1),
    PAUSE_TIMEOUTS_MAX,
  )
  return failedSearches.count > 0 && now < failedSearches.at + pause * options.electionMs
}

/**
 * This node needs a decision but has no proposal to send, so it asks the leader whether it is
 * alive.
 */
export function probeLeader(s: State): void {
  s.hasOwnDemand = true
  callLeader(s)
  s.hasOwnDemand &&= s.waitingForLeaderSince !== null
}

function callLeader(s: State): void {
  const waited = s.waitingForLeaderSince !== null
  if (!ensureLeaderSearch(s) || waited || s.leader === null || s.role.type === "leader") return
  sendLeaderProbe(s, s.leader)
}

/**
 * A peer needs a leader. If this node is the leader, it sends what the peer lacks. Otherwise this
 * node now needs the leader too, and looks for it.
 */
export function receiveLeaderProbe(s: State, from: NodeId): void {
  if (s.role.type === "leader") reportCommitAgain(s.role, from)
  else callLeader(s)
}

/** The transport has reached a peer. That peer may complete the quorum or know the leader. */
export function peerConnected(s: State, id: NodeId): void {
  s.down.delete(id)
  s.failedSearches = NO_FAILED_SEARCHES
  if (s.role.type === "leader") return probeAgain(s.role, id)
  if (s.leader !== null) return
  if (s.timeoutMs > s.options.electionMs) {
    // The timeout may only be long because this peer was away, and would delay the next attempt.
    s.timeoutMs = s.options.electionMs
    s.searchUntil = null
  }
  searchLeader(s)
}

/**
 * The transport has lost a peer. If that was the leader, it is replaced at once while something is
 * unfinished, and otherwise as soon as it is needed.
 */
export function peerDisconnected(s: State, id: NodeId): void {
  s.down.add(id)
  if (s.role.type === "leader" || s.leader === null || !s.down.has(s.leader)) return
  if (s.waitingForLeaderSince !== null || !isQuorumNear(s)) tryToFindLeader(s)
  else if (!isFinished(s)) s.leader = null
}

/** True if a majority of the voters can be reached, as far as this node knows. */
function isQuorumNear(s: State): boolean {
  return isQuorum(s.log.config.voters, (id) => !s.down.has(id))
}

/** True if this node hears from a quorum. A peer that was asked nothing may be silent. */
export function hasQuorum(s: State, now: Millis): boolean {
  if (s.leader === null || !isQuorumNear(s)) return false
  return now - (silentFrom(s, now) ?? now) <= s.timeoutMs
}

function silentFrom(s: State, now: Millis): Millis | null {
  if (s.role.type !== "leader")
    return s.waitingForLeaderSince ?? (isFinished(s) ? null : s.leaderSeenAt)
  if (!isAwaitingQuorum(s, s.role)) return null
  return Math.max(quorumHeardAt(s, s.role, now), s.role.uncommittedSince ?? -Infinity)
}
