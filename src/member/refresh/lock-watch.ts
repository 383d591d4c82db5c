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
import { UNUSED_LOCK_CAUSE } from "../../core/refresh/planner/retry-times.ts"
import { type MemberId, NO_LOCK } from "../../core/refresh/types.ts"
import type { Proposals } from "../raft/proposals.ts"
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
  /** The names of the lock proposals that haven't ended. */
  readonly #proposing = new Set<string>()
  /** True if a lock proposal of this run or of an earlier one may still be committed. */
  #isUndecided: boolean
  #awaitsBarrier = false

  constructor(options: LockWatchOptions) {
    this.#options = options
    this.#isUndecided = options.watchdog?.isArmed === true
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
    this.#proposing.add(id)
  }

  proposalEnded(id: string, result: ProposalEnd): void {
    if (this.#proposing.delete(id) && result === "unknown") this.#isUndecided = true
  }

  /** Called when an entry that this run has proposed is applied. */
  ownEntryApplied(): void {
    this.#isUndecided = false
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
    if (!this.#isUndecided) watchdog.disarm()
    else if (isQuiet && !this.#awaitsBarrier) void this.#commitBarrier()
  }

  /** Commits an entry that has no effect in any release: a report that names no lock. */
  async #commitBarrier(): Promise<void> {
    const { proposals, self } = this.#options
    const report = { type: "unspent", cause: UNUSED_LOCK_CAUSE } as const
    this.#awaitsBarrier = true
    // If there is no quorum, `update` tries again when there is one.
    await proposals.submit({ type: "report", lock: NO_LOCK, holder: self, report }).catch(() => {})
    this.#awaitsBarrier = false
  }
}
