/**
 * How one attempt to refresh is named, and what the refresh worker's journal says about it. The
 * worker is in `src/member/refresh-worker`.
 */

import type { Epoch, Generation, Lineage, LockNumber, TokenPair } from "./cluster-state.ts"

/**
 * Names one request by its refresh token, its refresh lock and its attempt number under that lock.
 */
export interface AttemptKey {
  readonly epoch: Epoch
  readonly generation: Generation
  /**
   * The hash of the refresh token that is sent. A pair that this request brings has the hash as its
   * `parent`.
   */
  readonly parent: Lineage
  /** {@link NO_LOCK} if the request is sent without the refresh lock. */
  readonly lock: LockNumber
  /** 1, or more if the replay policy or the user allows another request. */
  readonly attempt: number
}

/**
 * Names a refresh token and the pair that it belongs to. The hash alone isn't enough, because some
 * servers keep the same refresh token for several generations.
 */
export type TokenKey = Pick<AttemptKey, "epoch" | "generation" | "parent">

/** Names the requests that were sent under one refresh lock. */
export type LockKey = Omit<AttemptKey, "attempt">

/** Replaces the lock's number if a member sends a request without a quorum. */
export const NO_LOCK: LockNumber = 0

/** What the journal says about an attempt. */
export type AttemptRecord =
  /** There is no record, so nothing was sent. */
  | { readonly type: "none" }
  /** The connection was made, and the request may have been sent. */
  | { readonly type: "sending" }
  /** The server has responded. `sealed` is the encrypted exchange. */
  | { readonly type: "answered"; readonly sealed: Uint8Array }
  /** Nothing was sent, and nothing will be. */
  | { readonly type: "void" }

/**
 * Names an attempt in the journal by the refresh token that it sends (`parent`), its refresh lock
 * and its number.
 */
export const attemptKey = (pair: TokenPair, lock: number, attempt: number): AttemptKey => ({
  epoch: pair.epoch,
  generation: pair.generation,
  parent: pair.lineage,
  lock,
  attempt,
})

/**
 * True if the log has no use for a response to the request. A new login may have the same refresh
 * token, and a request without the lock may be for one of its successors.
 *
 * @param isWithdrawn see `RefreshWorker.fence`.
 */
export function isObsolete(request: AttemptKey, current: TokenKey, isWithdrawn: boolean): boolean {
  const isReplaced = isWithdrawn || request.epoch < current.epoch
  return isReplaced && request.parent !== current.parent && request.lock !== NO_LOCK
}
