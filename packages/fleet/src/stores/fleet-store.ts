/**
 * What a fleet needs from a store that its operator already runs (Redis, PostgreSQL, etcd). The
 * store has one record for each login, and changes it by compare-and-set. It keeps the records and
 * orders the writes, but can't read the encrypted content. After a failure it may have lost its
 * last writes.
 */

import type { QuorateError } from "#base/errors"

export interface StoreRecord {
  /** Identifies the write that made this record. Only compare it for equality. */
  readonly revision: string
  readonly bytes: Uint8Array
}

/** One of the store's settings, and whether it is safe for a login. */
export interface StoreFinding {
  /** For example `eviction`. */
  readonly name: string
  readonly isSound: boolean
  readonly detail: string
  /** What the operator should do. Null if nothing. */
  readonly hint: string | null
}

/**
 * Called when a record was written. Notices may be late, lost and repeated. Some stores send the
 * record along, which saves its readers a request.
 */
export type RecordChangeListener = (name: string, record: StoreRecord | null) => void

/**
 * Signs that the store was restored from a backup or has lost writes. They can show that even if
 * {@link FleetStore.runId} hasn't changed.
 */
export interface DataLossIndicators {
  /** Identifies the current run of the store. */
  readonly run: string
  /** The caller saves this text and passes it to the next call of {@link FleetStore.signs}. */
  readonly text: string
  /** True if the store may lack writes that it had when the earlier signs were saved. */
  readonly isNew: boolean
}

export interface FleetStore {
  /**
   * Reads from the node that accepts the writes, never from a replica that may be behind. Returns
   * null if there is no such record.
   */
  read(name: string): Promise<StoreRecord | null>
  /**
   * Writes the record only if its revision is still `from`, or if there is no record and `from` is
   * null. Resolves with the new revision, or with null if another process was faster. If it
   * rejects, the write may have happened all the same, so the caller has to read the record.
   * @param tell true if watchers get a notice.
   */
  swap(name: string, from: string | null, bytes: Uint8Array, tell: boolean): Promise<string | null>
  /**
   * Calls the watchers of all processes for this record without writing it. Used if the store may
   * have lost the record, because another process may still have it. Absent if the store can't do
   * this.
   */
  notify?(name: string): Promise<void>
  /** Resolves with false if this write could still be lost in a failover or a crash. */
  secure(name: string, revision: string): Promise<boolean>
  /**
   * Returns the error for a store that says that a crash or a full memory would lose its records.
   * Null if it doesn't. Absent if the store has no such setting. Writes are accepted either way.
   */
  volatility?(): Promise<QuorateError | null>
  /**
   * Subscribes once, for all names.
   * @param again called when the subscription begins, and when it is back after an interruption.
   *   Notices may have been lost, so the users of a record read it again.
   * @returns a function that ends the subscription.
   */
  watch(changed: RecordChangeListener, again: () => void): () => void
  /**
   * Identifies the store's current life. It changes with a restart or a failover. Null if the store
   * doesn't say.
   */
  runId(): Promise<string | null>
  /**
   * Returns signs of lost writes. Absent if {@link FleetStore.runId} changes with every restore and
   * every loss.
   *
   * @param noted the text of the earlier signs. Null if there are none. `isNew` is then always
   *   true.
   * @returns null if this store doesn't say.
   */
  signs?(noted: string | null): Promise<DataLossIndicators | null>
  /**
   * Looks for settings with which the store loses writes or fills up. Absent if it has no such
   * settings.
   *
   * @throws the same error as other calls if the store doesn't respond.
   */
  inspect?(): Promise<readonly StoreFinding[]>
  /** Closes the connections that the fleet store opened itself. */
  close(): Promise<void>
}
