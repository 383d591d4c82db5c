/**
 * Withdraws the order of a refresh worker whose token is no longer current. The worker sends its
 * hedges without passing the send gate again, and outlives the application that started it, so the
 * order may be from an earlier run.
 */

import { allowsTakeover } from "../../core/oauth/policy.ts"
import type { RefreshWorker } from "../../core/ports/refresh-worker.ts"
import { attemptKey, NO_LOCK } from "../../core/refresh/attempts.ts"
import { secondSendTiming } from "../../core/refresh/planner/resend-rules.ts"
import { isReplacedIn, type StoredState } from "../../core/refresh/state/stored-use.ts"
import type {
  AttemptKey,
  ClusterState,
  LogEntry,
  MemberId,
  RefreshLock,
  TokenPair,
} from "../../core/refresh/types.ts"
import type { StateMachine } from "../state/state-machine.ts"

export interface WithdrawalOptions {
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly worker: RefreshWorker
}

interface Order {
  readonly pair: TokenPair
  readonly lock: Pick<RefreshLock, "number" | "replaces">
}

/** Applies a whole log, which takes time. Returns null if that fails. */
type ReadState = () => StoredState | null

export class Withdrawal {
  readonly #options: WithdrawalOptions
  /** That of this device's newest refresh lock. Null if it isn't known. */
  #order: Order | null = null
  /** The first attempt of the order that brought the current pair, if its hedge may go on. */
  #unfinished: AttemptKey | null = null
  /** The newest pair on the disk. The log may not have committed it yet. */
  #writtenPair: TokenPair | null = null

  constructor(options: WithdrawalOptions) {
    this.#options = options
  }

  /**
   * Called when an entry is on the disk. After a restart, the log doesn't say yet what is
   * committed, and a snapshot may replace these entries. Then only this file remembers the order.
   */
  entryWritten(index: number, entry: LogEntry | undefined, readDisk: ReadState): void {
    const { self, stateMachine } = this.#options
    if (entry?.type === "login" || entry?.type === "result") this.#writtenPair = entry.pair
    if (entry?.type === "result" && entry.pair.by !== self) this.logRead(readDisk)
    if (entry?.type !== "lock" || entry.holder !== self) return
    const pair = [this.#writtenPair, stateMachine.state.pair].find(
      (one) => one?.epoch === entry.epoch && one.generation === entry.generation,
    )
    if (pair != null) this.#order = { pair, lock: { number: index, replaces: entry.replaces } }
  }

  /** Called when the log's state changes. */
  stateChanged(): void {
    const { self, stateMachine, worker } = this.#options
    const { state } = stateMachine
    const { epoch, pair, lock } = state
    this.#endUnfinished(state)
    if (pair !== null && lock?.holder === self) this.#order = { pair, lock }
    const order = this.#order
    if (order === null) return
    const hasLoginEnded = order.pair.epoch < epoch
    if (!hasLoginEnded && !(this.#yields(order) && this.#isOvertaken(order, state))) return
    this.#order = null
    if (!this.#isWorkerBusy(order)) return
    worker.fence?.(firstAttemptOf(order))
    // The hedge's response would have ended the wait for a lost request. Meanwhile the peers take a
    // busy worker for a refresh, and wait too.
    if (!hasLoginEnded && !this.#hearsBoth && pair !== null)
      worker.abortReplaced?.(attemptKey(pair, NO_LOCK, 1))
  }

  /**
   * A sole member's worker may ask for the newest pair long after the log got the first one. That
   * ends with the login, or when a member that has joined since uses the first pair.
   */
  #endUnfinished({ epoch, lock, pair, proof }: ClusterState): void {
    const { self, worker } = this.#options
    const key = this.#unfinished
    const isUsed = lock !== null && lock.holder !== self && lock.replaces === null
    if (key !== null && (key.epoch < epoch || isUsed) && worker.sends(key) === null)
      worker.fence?.(key)
    this.#unfinished = null
    if (pair?.by !== self || !pair.resent || pair.parent === null || proof?.lock == null) return
    const sent = { ...pair, generation: pair.generation - 1, lineage: pair.parent }
    if (this.#hearsBoth && !isUsed) this.#unfinished = attemptKey(sent, proof.lock, 1)
  }

  /**
   * Called when this member's disk or the storage witness may have entries that aren't applied. The
   * server has used the token, whether or not its result is committed.
   */
  logRead(read: ReadState): void {
    const order = this.#order
    if (order === null || !this.#yields(order) || !this.#isWorkerBusy(order)) return
    const stored = read()
    if (stored !== null && this.#isOvertaken(order, stored))
      this.#options.worker.fence?.(firstAttemptOf(order))
  }

  /**
   * True if the order ends at another member's newer pair: a hedge would make that pair invalid, or
   * the order is a takeover at a server that may revoke the grant for a replay (invariant 12). Any
   * other hedge is harmless, ends the worker's wait, and brings a pair if the other one is never
   * committed.
   */
  #yields({ lock }: Order): boolean {
    const { provider } = this.#options.stateMachine.planned()
    return this.#hearsBoth || (lock.replaces !== null && !allowsTakeover(provider))
  }

  /** See `SecondSendTiming.hearsBoth`. */
  get #hearsBoth(): boolean {
    return secondSendTiming(this.#options.stateMachine.planned())?.hearsBoth === true
  }

  /**
   * A pair of this member doesn't count. The order's second request may have made it invalid, and
   * the third one then saves the login.
   */
  #isOvertaken({ pair }: Order, stored: StoredState): boolean {
    const { self, stateMachine } = this.#options
    if (stored.pair === null || stored.pair.by === self) return false
    return isReplacedIn(stored, pair, stateMachine.state.incarnation ?? 0)
  }

  #isWorkerBusy(order: Order): boolean {
    return this.#options.worker.sends(firstAttemptOf(order)) === null
  }
}

function firstAttemptOf({ pair, lock }: Order): AttemptKey {
  return attemptKey(pair, lock.number, 1)
}
