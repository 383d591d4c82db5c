/**
 * Proposals and configuration changes. A leader appends them to the log, a follower forwards its
 * own to the leader, and the proposer learns the outcome. Also passes on committed
 * entries (`emitCommittedEntries`).
 */

import { isSingleVoterChange, isWellFormed, sortedConfig } from "./quorum.ts"
import { setInBoundedMap } from "../base/newest.ts"
import { ensureLeaderSearch } from "./quiet.ts"
import { syncProgressWithConfig } from "./replication.ts"
import {
  appendEntries,
  type ForwardedProposal,
  isVoter,
  type Leader,
  sendAfterWrites,
  settleProposal,
  type State,
} from "./state.ts"
import type { Config, Entry, ForwardRequest, ForwardResponse, NodeId, ProposalId } from "./types.ts"

/**
 * How long a node waits for a forwarded proposal, in election timeouts. That is enough to lose one
 * leader and get the next one's first commit.
 */
const FORWARD_TIMEOUTS = 3
/**
 * How many responses are remembered in case a request is repeated. The oldest are dropped first.
 */
const VERDICTS_MAX = 1024

export function propose(s: State, id: ProposalId, data: Uint8Array): void {
  if (s.role.type === "leader") {
    if (mayAccept(s, s.role, data)) s.role.pending.set(appendApp(s, id, data), id)
    else settleProposal(s, id, "refused")
  } else if (ensureLeaderSearch(s)) {
    s.forwards.set(id, { data, until: forwardUntil(s), to: null, mayBeAppended: false })
    forwardWaitingProposals(s)
  } else {
    settleProposal(s, id, "refused")
  }
}

/** Sends the waiting proposals to the leader, or to the next leader if that one was replaced. */
export function forwardWaitingProposals(s: State): void {
  const { leader } = s
  if (leader === null || s.forwards.size === 0) return
  for (const [id, forward] of s.forwards) {
    if (forward.to === leader) continue
    const mayBeAppended = forward.mayBeAppended || forward.to !== null
    if (s.role.type === "leader") {
      proposeAsLeader(s, s.role, id, { ...forward, mayBeAppended })
    } else {
      s.forwards.set(id, { ...forward, to: leader, mayBeAppended })
      sendAfterWrites(s, leader, { type: "forward", term: s.hard.term, id, data: forward.data })
    }
  }
}

/**
 * This node was waiting for a leader and has become the leader itself. An earlier leader may
 * already have put the proposal into this log.
 */
function proposeAsLeader(
  s: State,
  leader: Leader,
  id: ProposalId,
  { data, mayBeAppended }: ForwardedProposal,
): void {
  const tail = s.log.slice(s.applied + 1, s.log.lastIndex)
  if (mayBeAppended && tail.some((entry) => entry.type === "app" && entry.id === id)) return
  s.forwards.delete(id)
  if (mayAccept(s, leader, data)) leader.pending.set(appendApp(s, id, data), id)
  else settleProposal(s, id, mayBeAppended ? "unknown" : "refused")
}

function forwardUntil(s: State): number {
  return s.now + FORWARD_TIMEOUTS * s.timeoutMs
}

/**
 * False if the leader is handing over, is no longer a voter, has too many uncommitted entries, or
 * may not append this one.
 */
function mayAccept(s: State, leader: Leader, data: Uint8Array): boolean {
  const uncommitted = s.log.lastIndex - s.commit
  const isOpen = leader.transfer === null && isVoter(s) && uncommitted < s.options.pendingMax
  return isOpen && s.options.mayAppend?.(data, s.log.config) !== false
}

function appendApp(s: State, id: ProposalId, data: Uint8Array): number {
  const index = s.log.lastIndex + 1
  appendEntries(s, [{ type: "app", index, term: s.hard.term, id, data }])
  return index
}

/**
 * Handles a follower's proposal, whatever its term. A rejection is final: this node will never
 * append the proposal, not even if the request arrives again. The leader remembers its rejections
 * only in memory. So a transport must drop the requests that were on their way when the receiver
 * restarted.
 */
export function receiveForward(s: State, from: NodeId, request: ForwardRequest): void {
  let accepted = s.verdicts.get(request.id)
  if (accepted === undefined) {
    accepted =
      s.role.type === "leader" && s.role.progress.has(from) && mayAccept(s, s.role, request.data)
    if (accepted) appendApp(s, request.id, request.data)
    setInBoundedMap(s.verdicts, request.id, accepted, VERDICTS_MAX)
  }
  sendAfterWrites(s, from, {
    type: "forward-response",
    term: s.hard.term,
    id: request.id,
    accepted,
  })
}

/** The leader's acceptance doesn't settle a proposal. Only the committed entry does. */
export function receiveForwardResponse(s: State, from: NodeId, response: ForwardResponse): void {
  const { accepted, id } = response
  const forward = s.forwards.get(id)
  if (accepted || forward?.to !== from) return
  s.forwards.delete(id)
  settleProposal(s, id, forward.mayBeAppended ? "unknown" : "refused")
}

/** Stops waiting for proposals that took too long. They may still be committed later. */
export function giveUpForwards(s: State): void {
  for (const [id, { until, to }] of s.forwards) {
    if (s.now < until) continue
    s.forwards.delete(id)
    settleProposal(s, id, to === null ? "refused" : "unknown")
  }
}

export function extendForwardsTo(s: State, to: NodeId): void {
  for (const [id, forward] of s.forwards) {
    if (forward.to === to) s.forwards.set(id, { ...forward, until: forwardUntil(s) })
  }
}

export function expireForwardsTo(s: State, to: NodeId): void {
  for (const [id, forward] of s.forwards) {
    if (forward.to === to) s.forwards.set(id, { ...forward, until: s.now })
  }
}

/** The time during which this machine slept doesn't count against the leader. */
export function extendForwardDeadlines(s: State): void {
  if (s.waitingForLeaderSince !== null) s.waitingForLeaderSince = s.now
  for (const [id, forward] of s.forwards) {
    s.forwards.set(id, { ...forward, until: forwardUntil(s) })
  }
}

/**
 * Changes the members by one step. The leader must first have committed an entry of its own term
 * (raft-dev 2015, the single-server bug), and the previous step must be committed.
 */
export function changeConfig(s: State, id: ProposalId, wanted: Config): void {
  const config = sortedConfig(wanted)
  const { role, log, commit } = s
  const allowed =
    role.type === "leader" &&
    role.transfer === null &&
    isVoter(s) &&
    commit >= role.noopIndex &&
    log.configIndex <= commit &&
    isWellFormed(config) &&
    isSingleVoterChange(log.config, config)
  if (!allowed) {
    settleProposal(s, id, "refused")
    return
  }
  const index = log.lastIndex + 1
  appendEntries(s, [{ type: "config", index, term: s.hard.term, config }])
  role.pending.set(index, id)
  syncProgressWithConfig(s, role)
}

/**
 * Passes on the entries that are committed and on this node's disk, and before them the snapshot
 * that they follow.
 */
export function emitCommittedEntries(s: State): void {
  if (s.restoring !== null) {
    if (s.restoring.seq > s.durability.written) return
    s.output.restore = s.restoring.snapshot
    s.applied = s.restoring.snapshot.index
    s.restoring = null
  }
  const upTo = Math.min(s.commit, s.durability.index)
  if (upTo <= s.applied) return
  s.output.apply = s.log.slice(s.applied + 1, upTo)
  s.applied = upTo
  for (const entry of s.output.apply) settleCommitted(s, entry)
}

function settleCommitted(s: State, entry: Entry): void {
  const ownProposal = s.role.type === "leader" ? s.role.pending.get(entry.index) : undefined
  if (ownProposal !== undefined && s.role.type === "leader") {
    s.role.pending.delete(entry.index)
    settleProposal(s, ownProposal, "committed", entry.index)
  }
  if (entry.type === "app" && s.forwards.delete(entry.id)) {
    settleProposal(s, entry.id, "committed", entry.index)
  }
}
