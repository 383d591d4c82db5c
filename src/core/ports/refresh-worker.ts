/**
 * The refresh worker sends a refresh request, records what happens to it, and
 * evaluates the records of earlier requests.
 */

import type { Exchange, PreparedRequest } from "../oauth/types.ts"
import type { OwnCause } from "../refresh/causes.ts"
import type { SecondSendTiming } from "../refresh/planner/resend-rules.ts"
import type { AttemptKey, AttemptRecord, Lineage, TokenKey, LockKey } from "../refresh/types.ts"

/**
 * The request that repeats one that got no response. The refresh worker keeps listening on the
 * first connection.
 */
export interface SecondRequest extends SecondSendTiming {
  /**
   * Prepared separately, because a server accepts a proof or an assertion only once. If this
   * request gets no response either, its own `second` follows.
   */
  readonly request: RefreshRequest
}

export interface RefreshRequest extends PreparedRequest {
  readonly second?: SecondRequest | undefined
}

export type SendResult =
  /** The exchange is in the journal and is passed on here. */
  | { readonly type: "answered"; readonly exchange: Exchange }
  /** Nothing was sent, and nothing will be in this attempt. */
  | { readonly type: "unsent"; readonly cause: string }
  /** The attempt was claimed, but its response was lost or couldn't be recorded. */
  | { readonly type: "in-doubt"; readonly cause: OwnCause }

export type AttemptVerdict =
  /** Another refresh worker holds the worker lock, so the response may still come. */
  | { readonly type: "busy" }
  /**
   * The record, read under the lock. Before `none` is reported, a `void` row on the disk blocks the
   * attempt.
   */
  | { readonly type: "judged"; readonly record: AttemptRecord }

/** The server's response to a request. */
export interface RecordedAnswer {
  readonly key: AttemptKey
  readonly exchange: Exchange
}

/** A device owes a resend that is due within this time, in ms, because a committer can make it. */
export const OWED_RESEND_MS = 540_000

/** What the member of a committer may do. */
export interface CommitterLimits {
  /**
   * It sends no refresh token after this time, on the monotonic clock, and owes no later resend.
   */
  sendsUntilMs(): number
  /** It starts a refresh only for another process of the profile. */
  mayStartRefresh(): boolean
}

/**
 * A process that outlives this one. If this one ends after it has armed the watchdog, the watchdog
 * starts a committer, so that the other members don't wait for this device.
 */
export interface Watchdog {
  /** Present if this process is a committer itself. No further one follows it. */
  readonly limits?: CommitterLimits | undefined
  /** Also true if an earlier run has armed it, and didn't disarm it. */
  readonly isArmed: boolean
  /**
   * Starts the process. Returns null if there is nothing to wait for, because it runs already or
   * can't be started. Otherwise the promise resolves when that is so.
   */
  starting(): Promise<void> | null
  /** Does nothing if this run has armed it already. */
  arm(): void
  disarm(): void
}

export interface RefreshWorker {
  /** What sends the requests: a separate process that survives this one, or this process itself. */
  readonly kind: "process" | "inline"
  /** Absent if no other process could finish a refresh of this one. */
  readonly watchdog?: Watchdog | undefined
  /**
   * A refresh is expected soon. Starts the refresh worker, which doesn't connect or send anything
   * yet.
   */
  standBy(): void
  /**
   * Connects to the server of the next request without sending anything. An unused connection
   * closes after a few seconds.
   */
  dial(url: string): void
  /**
   * Sends the request, and its second one as the next attempt. Never rejects. Resolves when the
   * refresh worker expects no further response, and keeps working if the caller stops waiting.
   *
   * @param received may be called earlier, when the response has come and its record is still being
   *   written.
   */
  send(
    key: AttemptKey,
    request: RefreshRequest,
    received?: (exchange: Exchange) => void,
  ): Promise<SendResult>
  /**
   * Withdraws the order in progress, because its login has ended or another member has refreshed
   * its token. The refresh worker sends nothing more for it. A worker of this run is told even if
   * the journal fails.
   *
   * @throws QuorateError kind `store`.
   */
  fence?(key: AttemptKey): void
  /**
   * Aborts the open requests of a replaced login or of a withdrawn order, whose responses would be
   * discarded in favour of this token of the log. Doesn't reach a worker of an earlier run.
   */
  abortReplaced?(current: TokenKey): void
  /**
   * Notes that the refresh lock for this token is about to be requested.
   *
   * @throws QuorateError kind `store`.
   */
  intend(parent: Lineage, proposal: string): void
  /**
   * Reads the record of an attempt under the worker lock, and blocks an attempt that has no row. If
   * a first attempt has no note either ({@link Journal.intend}), the disk was restored to an
   * earlier state. Then the attempt is claimed, so that no process sends it, and reported as
   * `sending`.
   *
   * @param proposal names the proposal that acquired the refresh lock.
   */
  judge(key: AttemptKey, proposal: string): AttemptVerdict
  /**
   * In how many attempts this token may have been sent. Null if another refresh worker holds the
   * worker lock.
   */
  sends(token: TokenKey): number | null
  /** The highest attempt under the refresh lock that has a record, or 0. */
  latest(lock: LockKey): number
  /**
   * How long ago the first request under the refresh lock may have been sent, by the machine's
   * uptime. Null if unknown, or if that was before the machine started.
   */
  sentAgoMs?(lock: LockKey): number | null
  /**
   * Recorded responses that may not be in the log yet, oldest first.
   *
   * @param isWanted chooses the responses to return. The others aren't decrypted, because that is
   *   slow.
   */
  kept(isWanted?: (key: AttemptKey) => boolean): readonly RecordedAnswer[]
  /** The tokens of this response are in the log, so the response can be deleted. */
  forgetAnswer(key: AttemptKey): void
  /**
   * True if `close` would lose a response, because this process still awaits it or can't record it.
   *
   * @throws QuorateError kind `store` if the journal has failed.
   */
  holdsResponse?(): boolean
  close(): void
}

// The refresh worker's journal. It has one row for each attempt, in a database of its own, so that
// a new primary process can't lock it. Only the process that holds the worker lock may evaluate a
// row.

/** A moment on the machine's uptime clock, which can't be set. */
export interface UptimeMoment {
  /** Identifies the machine's run. */
  readonly boot: string
  readonly uptimeMs: number
}

/**
 * Every call is synchronous. What it writes is on the disk when it returns.
 *
 * @throws QuorateError kind `store` on any I/O error.
 */
export interface Journal extends AttemptClaims {
  read(key: AttemptKey): AttemptRecord
  /**
   * Notes that a refresh lock for this token is about to be proposed under this name. The next
   * `claim` or `void` for the token deletes the note. So if a lock has neither a note nor a row,
   * the disk was restored to an earlier state.
   *
   * The note is on the disk before the lock can be. Otherwise a power failure between the lock and
   * the request would look like a lost response.
   */
  intend(parent: Lineage, proposal: string): void
  /** True if the journal still has the note of `intend`. */
  intends(parent: Lineage, proposal: string): boolean
  /**
   * In how many attempts this token may have been sent: those that were claimed, answered or
   * settled.
   */
  sends(token: TokenKey): number
  /** The highest attempt under the refresh lock that has a row, or 0. */
  latest(lock: LockKey): number
  /** When the attempt was claimed. Null if unknown. Absent if the journal doesn't record it. */
  claimedAt?(key: AttemptKey): UptimeMoment | null
  /** Changes `sending` to `answered` and stores the encrypted exchange. */
  answer(key: AttemptKey, sealed: Uint8Array): void
  /**
   * Blocks the attempt by inserting a `void` row. Returns false if there is a row already, which
   * the caller then reads. That row is durable afterwards, even if its writer died before the sync.
   */
  void(key: AttemptKey): boolean
  /**
   * Every attempt whose exchange is stored, oldest first. Their tokens may not be in the log yet.
   */
  answered(): readonly { readonly key: AttemptKey; readonly sealed: Uint8Array }[]
  /**
   * The tokens are in the log. Deletes the encrypted exchange and keeps the row, so that the
   * attempt can't be made again.
   */
  settle(key: AttemptKey): void
  close(): void
}

/** The part of the journal that reserves an attempt. */
export interface AttemptClaims {
  /**
   * Inserts a `sending` row unless this attempt or a later one of the same refresh lock has a row.
   * Returns false if it didn't: then nothing may be sent.
   *
   * @param at is kept in the row, for {@link Journal.claimedAt}.
   */
  claim(key: AttemptKey, at?: UptimeMoment): boolean
}
