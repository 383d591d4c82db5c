/**
 * Keeps the {@link Watchdog} armed for as long as this device owes the cluster something that only
 * it can deliver. That is also the committer's exit condition. The device owes:
 *
 * - the release of its refresh lock, from just before the proposal until the log has the outcome;
 * - the outcome of a resend, or of a request without the lock that uses the refresh token up;
 * - a resend that is due within a committer's life;
 * - the last response to a hedged request, which may replace a pair that the log already has.
 *
 * This file delivers none of them. The planner does that, from the journal.
 *
 * A proposal whose outcome is unknown may be committed late, for example by a `git push` that has
 * outlived its process. It counts as decided once a later entry of this member has been applied, or
 * once the token has been replaced, because the log ignores a lock for an older one.
 */

import type { Clock } from "../../core/ports/clock.ts"
import { OWED_RESEND_MS, type Watchdog } from "../../core/ports/refresh-worker.ts"
import type { ProposalEnd } from "../../core/raft/types.ts"
import type { RefreshPlanner } from "../../core/refresh/planner/planner.ts"
import {
  type ClockReadings,
  isOlder,
  type MemberId,
  type TokenVersion,
} from "../../core/refresh/types.ts"
import type { Proposals } from "../raft/proposals.ts"
import { BARRIER } from "../../core/refresh/barrier.ts"
import type { StateMachine } from "../state/state-machine.ts"

export interface LockWatchOptions {
  readonly clock: Clock
  readonly now: () => ClockReadings
  readonly planner: RefreshPlanner
  /** Steps the planner, after which {@link LockWatch.update} is called. */
  readonly wake: () => void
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
  /** The newest token for which this run has proposed a lock. */
  #newest: TokenVersion = { epoch: 0, generation: 0 }
  #awaitsBarrier = false
  #awaitsWorker = false
  #cancelTimer: () => void = () => {}

  constructor(options: LockWatchOptions) {
    this.#options = options
    this.#unknown = this.#inherited = options.watchdog?.isArmed === true ? 1 : 0
  }

  /** True in a committer with work left. Until it has a quorum, its state may not show that. */
  get isCommitting(): boolean {
    const { watchdog } = this.#options
    return watchdog?.limits !== undefined && watchdog.isArmed
  }

  /** False in a committer that may send no refresh token any more. */
  get maySend(): boolean {
    const { clock, watchdog } = this.#options
    return watchdog?.limits === undefined || clock.nowMs() <= watchdog.limits.sendsUntilMs()
  }

  /** False in a committer that has no caller. */
  get mayStartRefresh(): boolean {
    return this.maySend && this.#options.watchdog?.limits?.mayStartRefresh() !== false
  }

  /** See {@link Watchdog.starting}. */
  starting(): Promise<void> | null {
    return this.#options.watchdog?.starting() ?? null
  }

  /** Called before a refresh lock is proposed under this name. */
  proposing(id: string, token: TokenVersion): void {
    const { watchdog } = this.#options
    if (watchdog === undefined) return
    watchdog.arm()
    this.#proposing.set(id, this.#unknown)
    if (isOlder(this.#newest, token)) this.#newest = token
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

  /** Called when the member begins to wait for a refresh worker, and when it has read the journal. */
  workerAwaited(isAwaited: boolean): void {
    if (isAwaited === this.#awaitsWorker) return
    this.#awaitsWorker = isAwaited
    this.update(false)
  }

  /**
   * Called after each step of the planner, and after each batch of the log's inputs.
   *
   * @param isCaughtUp true if the member has caught up with a leader.
   */
  update(isCaughtUp: boolean): void {
    const { planner, watchdog } = this.#options
    if (watchdog === undefined) return
    this.stop()
    // This saves a barrier after each race for the storage witness that another device has won.
    if (this.#decided >= this.#inherited && this.#isTokenReplaced()) this.#decide(this.#unknown)
    // A process that only looks at the login, such as `quorate status`, leaves no committer behind,
    // which would resend under that process's policy.
    const isResponsible = planner.isInUse || watchdog.limits !== undefined
    const owesOutcome = this.#owesOutcome()
    const owesPair = this.#owesPair()
    const owes = owesOutcome || this.#owesResend(watchdog, isResponsible) || owesPair
    const isDecided = this.#decided === this.#unknown
    if (!owes && isDecided) {
      if (watchdog.isArmed) watchdog.disarm()
      return
    }
    // A refresh worker leaves a response without the marker to whichever process has the profile.
    if (isResponsible || (owesPair && !watchdog.isArmed)) watchdog.arm()
    // A refresh that is about to start decides the proposals without a further entry.
    const isQuiet = !owesOutcome && !(planner.needsRefresh && this.#canTakeLock())
    if (isCaughtUp && isQuiet && !isDecided && !this.#awaitsBarrier) void this.#commitBarrier()
  }

  stop(): void {
    this.#cancelTimer()
  }

  #isTokenReplaced(): boolean {
    const { epoch, pair } = this.#options.stateMachine.state
    return isOlder(this.#newest, { epoch, generation: pair?.generation ?? 0 })
  }

  #canTakeLock(): boolean {
    return this.mayStartRefresh && this.#options.stateMachine.state.lock?.doubt == null
  }

  #owesOutcome(): boolean {
    const { planner, self, stateMachine } = this.#options
    const { lock, pair } = stateMachine.planned()
    if (this.#proposing.size > 0) return true
    if (lock?.holder === self && (lock.doubt === null || planner.hasUnreportedAttempt)) return true
    return this.#usesTokenUp() && (planner.isSendingWithoutLock || planner.hasSuccessorOf(pair))
  }

  /** True if the journal has a pair that the log lacks, or is about to get one. */
  #owesPair(): boolean {
    const { planner, stateMachine } = this.#options
    const { pair } = stateMachine.planned()
    return this.#usesTokenUp() && (this.#awaitsWorker || planner.hasSuccessorOf(pair))
  }

  #usesTokenUp(): boolean {
    return this.#options.stateMachine.planned().provider?.settings.replayPolicy.type !== "multi-use"
  }

  /** Also sets a timer for the moment at which the result changes. */
  #owesResend({ isArmed, limits }: Watchdog, isResponsible: boolean): boolean {
    const { clock, now, planner, self, stateMachine, wake } = this.#options
    if (stateMachine.state.lock?.holder !== self || !(isResponsible || isArmed)) return false
    const at = now()
    const dueMs = planner.resendAt(at)
    if (dueMs === null) return false
    if (limits !== undefined) return Math.max(dueMs, at.now) <= limits.sendsUntilMs()
    const changesAtMs = [dueMs - OWED_RESEND_MS, dueMs].find((ms) => ms > at.now)
    if (changesAtMs !== undefined) this.#cancelTimer = clock.timer(Math.ceil(changesAtMs), wake)
    // If the login isn't in use by then, the resend isn't made.
    return dueMs - OWED_RESEND_MS <= at.now && (isResponsible || dueMs > at.now)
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
