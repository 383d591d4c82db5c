/**
 * The leader's side of replication: sends entries, snapshots and heartbeats, reads the responses,
 * and commits (Raft §5.3, §5.4.2).
 */

import { shortenTimeoutIfFast, lengthenTimeout } from "./election-timeout.ts"
import { majorityValue, peersOf } from "./quorum.ts"
import {
  acknowledge,
  canSendMore,
  forgetConfirmed,
  newProgress,
  type Progress,
  recordAppendRejection,
  forgetReportedCommit,
} from "./progress.ts"
import { becomeFollower } from "./role.ts"
import { isSelfOnlyVoter, type Leader, sendNow, type State } from "./state.ts"
import type { AppendResponse, Entry, Index, Millis, NodeId } from "./types.ts"

/**
 * After this many election timeouts without a response, the leader asks a peer less and less often,
 * up to an interval of `SILENT_TIMEOUTS_MAX`.
 */
const SILENT_TIMEOUTS = 8
const SILENT_TIMEOUTS_MAX = 64

/** Handles the response to an append or a snapshot of this term. */
export function receiveAppendResponse(s: State, from: NodeId, response: AppendResponse): void {
  if (s.role.type !== "leader") return
  const progress = s.role.progress.get(from)
  if (progress === undefined) return
  progress.heardAt = s.now
  progress.askedAt = null
  if (!response.ok) {
    recordAppendRejection(
      progress,
      response.refused,
      s.log.agreeableUpTo(response.index, response.hintTerm),
    )
  } else if (response.index <= s.log.lastIndex) {
    acknowledge(progress, response.index)
  }
}

/** Keeps one {@link Progress} for each peer of the configuration in force, in sorted order. */
export function syncProgressWithConfig(s: State, leader: Leader): void {
  const before = new Map(leader.progress)
  leader.progress.clear()
  for (const id of peersOf(s.log.config, s.options.self)) {
    leader.progress.set(id, before.get(id) ?? newProgress(s.log.lastIndex, s.now))
  }
}

/** The highest value of `measure` that a majority of the voters has reached. */
function reachedByQuorum(
  s: State,
  leader: Leader,
  own: number,
  measure: (progress: Progress) => number,
): number {
  const values = s.log.config.voters.map((id) => {
    if (id === s.options.self) return own
    const progress = leader.progress.get(id)
    return progress === undefined ? 0 : measure(progress)
  })
  return majorityValue(values)
}

/**
 * Only entries of the leader's own term are committed by counting copies. Older entries are
 * committed together with them (figure 8).
 */
export function advanceCommit(s: State, leader: Leader): void {
  if (s.log.lastIndex === s.commit) return
  const reached = reachedByQuorum(s, leader, s.durability.index, ({ match }) => match)
  if (reached <= s.commit || s.log.termAt(reached) !== s.hard.term) return
  if (leader.uncommittedSince !== null) shortenTimeoutIfFast(s, leader.uncommittedSince)
  s.commit = reached
}

/** When this leader last heard from a quorum. */
export function quorumHeardAt(s: State, leader: Leader, now: Millis): Millis {
  return reachedByQuorum(s, leader, now, ({ heardAt }) => heardAt)
}

/**
 * The peer has connected again. Messages that were on their way are lost, and the peer's disk may
 * hold an older state than before. Its next response says what it has.
 */
export function probeAgain(leader: Leader, id: NodeId): void {
  const progress = leader.progress.get(id)
  if (progress === undefined) return
  progress.askedAt = null
  progress.inflight = null
  forgetConfirmed(progress)
}

/**
 * Tells the peer again that this node leads. Does nothing while this node waits for a response from
 * the peer, because it will soon ask the peer again anyway.
 */
export function reportCommitAgain(leader: Leader, id: NodeId): void {
  const progress = leader.progress.get(id)
  if (progress?.inflight === null) forgetReportedCommit(progress)
}

/**
 * Sends each peer what it lacks, either entries or the commit index. Skips peers that have yet to
 * acknowledge the last message.
 */
export function sendMissing(s: State, leader: Leader): void {
  for (const [to, progress] of leader.progress) {
    const hasEntries = progress.next <= s.log.lastIndex && canSendMore(progress)
    const hasNews = progress.commit < s.commit && progress.inflight === null
    if (hasEntries || hasNews) sendNext(s, to, progress, true)
    else reportCommitEarly(s, to, progress)
  }
}

/**
 * Reports a commit to a peer that has yet to acknowledge some entries. Its disk may be the slowest
 * one, while its application waits for nothing but this message. A peer that never received the
 * entries rejects the message. By then the rejection is outdated and changes nothing.
 */
function reportCommitEarly(s: State, to: NodeId, progress: Progress): void {
  const { inflight } = progress
  if (inflight?.type !== "append" || !inflight.holds) return
  const commit = Math.min(s.commit, inflight.last)
  if (commit <= Math.max(progress.commit, progress.reportedEarly, inflight.commit)) return
  if (s.log.termAt(inflight.last) === null) return
  progress.reportedEarly = sendAppend(s, to, inflight.last, [])
}

function sendNext(s: State, to: NodeId, progress: Progress, withEntries: boolean): void {
  progress.askedAt ??= s.now
  const prev = progress.next - 1
  if (s.log.termAt(prev) === null) {
    sendSnapshot(s, to, progress)
    return
  }
  const entries = withEntries ? s.log.batch(progress.next, s.options.appendBytesMax) : []
  const commit = sendAppend(s, to, prev, entries)
  const last = prev + entries.length
  const inStep = withEntries && last === progress.match
  progress.inflight = { type: "append", last, commit, holds: !inStep }
}

function sendSnapshot(s: State, to: NodeId, progress: Progress): void {
  const { snapshot } = s.log
  progress.inflight = { type: "snapshot", index: snapshot.index, sentAt: s.now }
  sendNow(s, to, { type: "snapshot", term: s.hard.term, snapshot })
}

/**
 * The commit index in a message is never higher than what the message itself proves to be in the
 * log.
 */
function sendAppend(s: State, to: NodeId, prevIndex: Index, entries: readonly Entry[]): Index {
  const prevTerm = s.log.termAt(prevIndex) ?? 0
  const commit = Math.min(s.commit, prevIndex + entries.length)
  sendNow(s, to, { type: "append", term: s.hard.term, prevIndex, prevTerm, entries, commit })
  return commit
}

/**
 * Tells the peer that the leader is alive. If the peer has yet to acknowledge a message, the
 * heartbeat asks again, without entries.
 */
function sendHeartbeat(s: State, to: NodeId, progress: Progress): void {
  const { inflight } = progress
  if (inflight?.type !== "snapshot") {
    sendNext(s, to, progress, inflight === null)
  } else if (progress.heardAt > inflight.sentAt) {
    // The peer is responding, but not to the snapshot, so the snapshot was lost.
    sendSnapshot(s, to, progress)
  } else {
    sendAppend(s, to, 0, [])
  }
}

/**
 * Sends a heartbeat to each peer that lacks something. A peer that has stored an uncommitted entry
 * gets one too, or it would start an election while a slower voter is still writing.
 */
export function broadcastHeartbeat(s: State, leader: Leader): void {
  leader.heartbeatAt = null
  const isOpen = s.log.lastIndex > s.commit
  for (const [to, progress] of leader.progress) {
    if (isOpen || isMissingSomething(s, progress)) sendHeartbeat(s, to, progress)
  }
}

/** Asks all peers for a response after a sleep, because another node may lead by now. */
export function reprobeAllPeers(s: State, leader: Leader): void {
  leader.graceFrom = s.now
  for (const id of leader.progress.keys()) probeAgain(leader, id)
  broadcastHeartbeat(s, leader)
}

/**
 * A leader that gets no response from a quorum steps down. Otherwise its followers would stay loyal
 * to it and elect no other node (openraft#2080).
 */
export function checkQuorum(s: State, leader: Leader): void {
  if (!isAwaitingQuorum(s, leader)) return
  const graceFrom = Math.max(leader.graceFrom, leader.uncommittedSince ?? 0)
  const since = Math.max(quorumHeardAt(s, leader, s.now), graceFrom)
  if (s.now - since < s.timeoutMs) return
  lengthenTimeout(s)
  becomeFollower(s)
}

/**
 * True while no majority has stored all entries, or while no majority has confirmed the commit
 * index.
 */
export function isAwaitingQuorum(s: State, leader: Leader): boolean {
  if (s.log.lastIndex > s.commit) return true
  return reachedByQuorum(s, leader, s.commit, ({ confirmed }) => confirmed) < s.commit
}

/**
 * Schedules the next heartbeat. There is one only while an entry is uncommitted or a peer lacks
 * something, so none in an idle cluster.
 */
export function armHeartbeat(s: State, leader: Leader): void {
  const isOpen = s.log.lastIndex > s.commit
  if (!isOpen) leader.uncommittedSince = null
  else leader.uncommittedSince ??= s.now
  const pause = isOpen && !isSelfOnlyVoter(s) ? s.options.heartbeatMs : pauseOf(s, leader)
  leader.heartbeatAt =
    pause === null ? null : Math.min(leader.heartbeatAt ?? Infinity, s.now + pause)
}

/** The interval before the next heartbeat. Null if no reachable peer lacks anything. */
function pauseOf(s: State, leader: Leader): Millis | null {
  let pause: Millis | null = null
  for (const [id, progress] of leader.progress) {
    if (!isMissingSomething(s, progress) || s.down.has(id)) continue
    const silentMs = silenceOf(s, progress)
    const own = silentMs === 0 ? s.options.heartbeatMs : silentMs
    pause = Math.min(pause ?? Infinity, own, SILENT_TIMEOUTS_MAX * s.timeoutMs)
  }
  return pause
}

/**
 * How long the leader has waited for a peer's response, or 0 if that is less than `SILENT_TIMEOUTS`
 * election timeouts. A silent peer is asked less and less often.
 */
function silenceOf(s: State, { askedAt }: Progress): Millis {
  const silentMs = askedAt === null ? 0 : s.now - askedAt
  return silentMs < SILENT_TIMEOUTS * s.timeoutMs ? 0 : silentMs
}

/** Called for any message of a peer. If the peer had been silent, the leader asks it at once. */
export function recordPeerActivity(s: State, leader: Leader, id: NodeId): void {
  const progress = leader.progress.get(id)
  if (progress !== undefined && silenceOf(s, progress) > 0) probeAgain(leader, id)
}

function isMissingSomething(s: State, progress: Progress): boolean {
  return progress.match < s.log.lastIndex || progress.confirmed < s.commit
}
