/**
 * The follower's side of replication: appends a leader's entries and installs its snapshots, or
 * rejects them (Raft §5.3, §7).
 */

import { followLeader } from "./role.ts"
import {
  appendEntries,
  restoreSnapshot,
  sendAfterWrites,
  type State,
  truncateLog,
} from "./state.ts"
import type { AppendRequest, Entry, Index, NodeId, SnapshotRequest, Term } from "./types.ts"

/**
 * Handles AppendEntries of the current term. Requests of an older term never get here:
 * {@link refuseOldTerm} responds to them.
 */
export function receiveAppend(s: State, from: NodeId, request: AppendRequest): void {
  if (!isFromTheLeader(s, from)) return
  followLeader(s, from)
  const { prevIndex, entries } = request
  const match = prevIndex + entries.length
  // A leader's log has every committed entry (leader completeness), so entries up to the commit
  // index need no comparison.
  const known = Math.max(0, s.commit - prevIndex)
  if (known > entries.length) {
    accept(s, from, s.commit)
    return
  }
  const base = prevIndex + known
  const baseTerm = entries[known - 1]?.term ?? request.prevTerm
  if (!s.log.matches(base, baseTerm)) {
    const hint = Math.max(s.log.agreeableUpTo(base, baseTerm), s.commit)
    respond(s, from, false, hint, s.log.termAt(hint) ?? 0, prevIndex)
    return
  }
  takeEntries(s, entries.slice(known))
  s.commit = Math.max(s.commit, Math.min(request.commit, match))
  accept(s, from, match)
}

/**
 * Cuts the log only where it conflicts. Consider a short append that arrives late: cutting at its
 * end would remove entries that this node has already acknowledged.
 */
function takeEntries(s: State, entries: readonly Entry[]): void {
  const missing = s.log.firstMissing(entries)
  if (missing === null) return
  if (missing <= s.log.lastIndex) truncateLog(s, missing)
  appendEntries(
    s,
    entries.filter(({ index }) => index >= missing),
  )
}

export function receiveSnapshot(s: State, from: NodeId, request: SnapshotRequest): void {
  if (!isFromTheLeader(s, from)) return
  followLeader(s, from)
  const { snapshot } = request
  if (snapshot.index > s.commit) {
    if (s.log.matches(snapshot.index, snapshot.term)) {
      // The log already has every entry that the snapshot replaces. The entries after it stay.
      s.commit = snapshot.index
    } else {
      // The log doesn't match the snapshot, so none of its entries can stay.
      restoreSnapshot(s, snapshot)
    }
  }
  accept(s, from, s.commit)
}

/**
 * Tells the leader of an older term about the newer one. Either another node leads now, or this
 * node has started an election since.
 */
export function refuseOldTerm(s: State, to: NodeId, refused: Index): void {
  respond(s, to, false, 0, 0, refused)
}

/**
 * A term has only one leader. A second node that claims to lead in the same term is lying, so this
 * node ignores it.
 */
function isFromTheLeader(s: State, from: NodeId): boolean {
  return s.leader === null || s.leader === from
}

function accept(s: State, to: NodeId, index: Index): void {
  respond(s, to, true, index, 0, 0)
}

function respond(
  s: State,
  to: NodeId,
  ok: boolean,
  index: Index,
  hintTerm: Term,
  refused: Index,
): void {
  sendAfterWrites(s, to, {
    type: "append-response",
    term: s.hard.term,
    ok,
    index,
    hintTerm,
    refused,
  })
}
