/**
 * Keeps the {@link Watchdog} armed for as long as this member may hold the refresh lock: from just
 * before its proposal until the log has released the lock, or has recorded the refresh as in doubt.
 * It releases nothing itself. The planner does that, from the journal.
 *
 * A proposal whose outcome is unknown may be committed late, for example by a `git push` that has
 * outlived its process. It counts as decided once a later entry of this member has been applied.
 */

import type { Watchdog } from "../../core/ports/refresh-worker.ts"
import type { ProposalEnd } from "../../core/raft/types.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { Proposals } from "../raft/proposals.ts"
import { BARRIER } from "../../core/refresh/barrier.ts"
import type { StateMachine } from "../state/state-machine.ts"

export interface LockWatchOptions {
  readonly proposals: Proposals
  readonly self: MemberId
  readonly stateMachine: StateMachine
  /** Undefined if no other process could finish a refresh of this one. */
  readonly watchdog: Watchdog | undefined
}

export class LockWatch {
  readonly #options: LockWatchOptions
  /** 1 if an earlier run may have left a lock proposal behind, and otherwise 0. */
  readonly #inherited: number
  /** Counts the lock proposals whose outcome is unknown. */
  #unknown: number
  /** How many of those are followed by a committed entry. */
  #decided = 0
  /**
   * The lock proposals that haven't ended, by name, with the value of `#unknown` at their start.
   */
  readonly #proposing = new Map<string, number>()
  #awaitsBarrier = false

  constructor(options: LockWatchOptions) {
    this.#options = options
    this.#unknown = this.#inherited = options.watchdog?.isArmed === true ? 1 : 0
  }

  /** See {@link Watchdog.starting}. */
  starting(): Promise<void> | null {
    return this.#options.watchdog?.starting() ?? null
  }

  /** Called before a refresh lock is proposed under this name. */
  proposing(id: string): void {
    const { watchdog } = this.#options
    if (watchdog === undefined) return
    watchdog.arm()
    this.#proposing.set(id, this.#unknown)
  }

  proposalEnded(id: string, result: ProposalEnd): void {
    const before = this.#proposing.get(id)
    if (before === undefined) return
    this.#proposing.delete(id)
    if (result === "unknown") this.#unknown += 1
    if (result === "committed") this.#decide(before)
  }

  /** Called when an entry that this run has proposed is applied. */
  ownEntryApplied(): void {
    this.#decide(this.#inherited)
  }

  /**
   * Called after each batch of the log's inputs.
   *
   * @param isQuiet true if the member has caught up with a leader, and needs no refresh.
   */
  update(isQuiet: boolean): void {
    const { self, stateMachine, watchdog } = this.#options
    if (watchdog?.isArmed !== true || this.#proposing.size > 0) return
    const { lock } = stateMachine.state
    if (lock?.holder === self && lock.doubt === null) return
    if (this.#decided === this.#unknown) watchdog.disarm()
    else if (isQuiet && !this.#awaitsBarrier) void this.#commitBarrier()
  }

  #decide(count: number): void {
    this.#decided = Math.max(this.#decided, count)
  }

  async #commitBarrier(): Promise<void> {
    this.#awaitsBarrier = true
    const before = this.#unknown
    try {
      await this.#options.proposals.submit(BARRIER)
      this.#decide(before)
      this.update(false)
    } catch {
      // `update` tries again when there is a quorum.
    } finally {
      this.#awaitsBarrier = false
    }
  }
}
