/**
 * Withdraws the order of a refresh worker whose token is no longer current. The worker sends its
 * hedges without passing the send gate again, and outlives the application that started it, so the
 * order may be from an earlier run.
 */

import type { RefreshWorker } from "../../core/ports/refresh-worker.ts"
import { attemptKey } from "../../core/refresh/attempts.ts"
import { isReplacedIn, type StoredState } from "../../core/refresh/state/stored-use.ts"
import type { LockNumber, LogEntry, MemberId, TokenPair } from "../../core/refresh/types.ts"
import type { StateMachine } from "../state/state-machine.ts"

export interface WithdrawalOptions {
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly worker: RefreshWorker
}

/** Applies a whole log, which takes time. Returns null if that fails. */
type ReadState = () => StoredState | null

export class Withdrawal {
  readonly #options: WithdrawalOptions
  /** This device's newest refresh lock, and its pair. Null if it isn't known. */
  #order: { readonly pair: TokenPair; readonly lock: LockNumber } | null = null
  /** The newest pair on the disk. The log may not have committed it yet. */
  #writtenPair: TokenPair | null = null

  constructor(options: WithdrawalOptions) {
    this.#options = options
  }

  /**
   * Called when an entry is on the disk. After a restart, the log doesn't say yet what is
   * committed, and a snapshot may replace these entries. Then only this file remembers the order.
   *
   * @param readDisk see {@link Withdrawal.logRead}.
   */
  entryWritten(index: number, entry: LogEntry | undefined, readDisk: ReadState): void {
    const { self, stateMachine } = this.#options
    if (entry?.type === "login" || entry?.type === "result") this.#writtenPair = entry.pair
    if (entry?.type === "result" && entry.pair.by !== self) this.logRead(readDisk)
    if (entry?.type !== "lock" || entry.holder !== self) return
    const pair = [this.#writtenPair, stateMachine.state.pair].find(
      (one) => one?.epoch === entry.epoch && one.generation === entry.generation,
    )
    if (pair != null) this.#order = { pair, lock: index }
  }

  /** Called when the log's state changes. */
  stateChanged(): void {
    const { self, stateMachine } = this.#options
    const { epoch, pair, lock } = stateMachine.state
    if (pair !== null && lock?.holder === self) this.#order = { pair, lock: lock.number }
    if (this.#order !== null && this.#order.pair.epoch < epoch) this.#withdraw()
    else this.#heed(stateMachine.state)
  }

  /**
   * Called when this member's disk or the storage witness may have entries that aren't applied. The
   * server has used the token, whether or not its result is committed.
   */
  logRead(read: ReadState): void {
    const stored = this.#isWorkerBusy() ? read() : null
    if (stored !== null) this.#heed(stored)
  }

  /**
   * A pair of this member withdraws nothing. If only the newest pair is valid, the second request
   * of the same order may have replaced it, and the third one then saves the login.
   */
  #heed(stored: StoredState): void {
    const { self, stateMachine } = this.#options
    if (this.#order === null || stored.pair === null || stored.pair.by === self) return
    const incarnation = stateMachine.state.incarnation ?? 0
    if (isReplacedIn(stored, this.#order.pair, incarnation)) this.#withdraw()
  }

  #withdraw(): void {
    const order = this.#isWorkerBusy() ? this.#order : null
    this.#order = null
    if (order !== null) this.#options.worker.fence?.(attemptKey(order.pair, order.lock, 1))
  }

  #isWorkerBusy(): boolean {
    const order = this.#order
    return (
      order !== null && this.#options.worker.sends(attemptKey(order.pair, order.lock, 1)) === null
    )
  }
}
