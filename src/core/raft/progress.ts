/**
 * What a leader knows about one peer: how much of the log the peer has, and which message it has
 * yet to acknowledge. At most one message with entries is in flight for each peer. The next one is
 * sent after the response. If no response comes, a heartbeat asks again.
 */

import type { Index, Millis } from "./types.ts"

/** The message that the peer has yet to acknowledge. */
export type Inflight =
  | {
      readonly type: "append"
      /** The last index in the peer's log if the peer accepts the message. */
      readonly last: Index
      readonly commit: Index
      /**
       * False if the message only reports the commit index to a peer that has all entries. New
       * entries don't have to wait for its acknowledgement.
       */
      readonly holds: boolean
    }
  | { readonly type: "snapshot"; readonly index: Index; readonly sentAt: Millis }

export interface Progress {
  /**
   * The highest index on the peer's disk, according to its responses since the connection was made.
   */
  match: Index
  /**
   * The first index to send. It is above `match + 1` only while the leader searches for the point
   * where the logs differ.
   */
  next: Index
  inflight: Inflight | null
  /** The commit index that the peer knows, unless it missed a message that needed no response. */
  commit: Index
  /** The commit index that the peer has acknowledged. */
  confirmed: Index
  /** The commit index that the leader reported while the peer still had entries to acknowledge. */
  reportedEarly: Index
  /** When the peer last responded in this term. */
  heardAt: Millis
  /** Since when the leader has waited for a response. Null if it isn't waiting. */
  askedAt: Millis | null
}

/** True if entries or a new commit index can be sent now. */
export function canSendMore(progress: Progress): boolean {
  const { inflight } = progress
  return inflight === null || (inflight.type === "append" && !inflight.holds)
}

export function newProgress(next: Index, now: Millis): Progress {
  return {
    match: 0,
    next,
    inflight: null,
    commit: 0,
    confirmed: 0,
    reportedEarly: 0,
    heardAt: now,
    askedAt: null,
  }
}

/** The peer has everything up to `index`. Late and repeated responses do no harm. */
export function acknowledge(progress: Progress, index: Index): void {
  progress.match = Math.max(progress.match, index)
  progress.next = Math.max(progress.next, progress.match + 1)
  const inflight = progress.inflight
  if (inflight === null) return
  switch (inflight.type) {
    case "append":
      if (index < inflight.last) return
      confirm(progress, Math.min(inflight.commit, index))
      if (progress.reportedEarly > progress.commit) {
        // The peer has yet to acknowledge the report of this commit index.
        const commit = progress.reportedEarly
        progress.inflight = { type: "append", last: inflight.last, commit, holds: false }
        return
      }
      break
    case "snapshot":
      // A response with the snapshot's index or a higher one is enough. A peer that got the entries
      // another way no longer needs the snapshot (etcd raft#110).
      if (index < inflight.index) return
      confirm(progress, inflight.index)
      break
  }
  progress.inflight = null
}

function confirm(progress: Progress, commit: Index): void {
  progress.confirmed = Math.max(progress.confirmed, commit)
  progress.commit = Math.max(progress.commit, commit)
}

/**
 * The peer rejected an append after `refused`, and the two logs agree up to `agreeable` at most.
 * Outdated rejections are ignored.
 *
 * There is one exception. Consider a peer whose disk was restored from a backup: it rejects entries
 * that it has acknowledged before. If the leader ignored that too, it would repeat the same message
 * until another node leads. So it sends everything again. If the rejection was outdated after all,
 * that costs a few messages.
 */
export function recordAppendRejection(progress: Progress, refused: Index, agreeable: Index): void {
  if (progress.inflight?.type === "snapshot") return
  if (refused < progress.match || refused !== progress.next - 1) return
  if (refused === progress.match && refused > 0) forgetConfirmed(progress)
  progress.next = Math.max(progress.match + 1, Math.min(refused, agreeable + 1))
  progress.inflight = null
}

/** Forgets what the peer has confirmed. */
export function forgetConfirmed(progress: Progress): void {
  progress.match = 0
  progress.reportedEarly = 0
  forgetReportedCommit(progress)
}

/** Forgets which commit index the peer knows, so that the leader reports it once more. */
export function forgetReportedCommit(progress: Progress): void {
  progress.commit = 0
  progress.confirmed = 0
}
