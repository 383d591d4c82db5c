/**
 * The login, one of a member's three units. It gives the events of the replicated log to a
 * {@link LoginRunner}, and starts and stops the parts that only the member of a cluster has.
 * `assemble.ts` builds all of them.
 *
 * To follow a refresh, start at `LoginRunner.decide`: the planner in core/refresh/planner decides,
 * and refresh/run-effects.ts performs.
 */

import type { Entry } from "../../core/raft/types.ts"
import type { SignedEntry } from "../../core/refresh/state/apply-signed.ts"
import type { MemberId, ResultEntry } from "../../core/refresh/types.ts"
import type { LocalLogout } from "./local-logout.ts"
import type { LoginRunner } from "./login-runner.ts"
import type { ClusterLogout } from "./logout.ts"
import type { ReplicatedLog } from "../raft/replicated-log.ts"
import { isPairFromRemovedMember, type PostRemovalResults } from "../refresh/final-results.ts"
import type { PeerCheck } from "../refresh/peer-check.ts"
import type { PendingRevocations } from "./revocation.ts"
import type { AppliedEntry } from "../state/state-machine.ts"
import type { TimeRequest } from "../time/time-request.ts"

export interface ClusterLoginOptions {
  /** Plans and performs the refreshes, and serves the callers. */
  readonly loginRunner: LoginRunner
  /** Before a refresh, asks the other members whether they have a newer pair. */
  readonly peerCheck: PeerCheck
  /** Says whether this device may use the login after a logout. */
  readonly localLogout: LocalLogout
  /** Tells the other members of a logout, also without a quorum. */
  readonly logout: ClusterLogout
  /** Retries revocations until the authorization server confirms them. */
  readonly pendingRevocations: PendingRevocations
  /** After this member's removal, hands in the pairs that the others lack. */
  readonly finalResults: PostRemovalResults
  /** After a boot, finds out how much of a wait has passed. */
  readonly timeRequest: TimeRequest
  readonly replicatedLog: ReplicatedLog
  /** True if the process exits when its command has finished. */
  readonly isShortLived: boolean | undefined
}

/** A slow storage witness needs this long for a lost write, a read and an election, in ms. */
const LOGOUT_MS = 20_000

export class ClusterLogin {
  readonly finalResults: PostRemovalResults
  readonly localLogout: LocalLogout
  readonly logout: ClusterLogout
  readonly peerCheck: PeerCheck
  readonly loginRunner: LoginRunner
  readonly pendingRevocations: PendingRevocations
  readonly timeRequest: TimeRequest
  readonly #options: ClusterLoginOptions
  #usesUncommittedPair = false

  constructor(options: ClusterLoginOptions) {
    this.#options = options
    this.finalResults = options.finalResults
    this.localLogout = options.localLogout
    this.logout = options.logout
    this.peerCheck = options.peerCheck
    this.loginRunner = options.loginRunner
    this.pendingRevocations = options.pendingRevocations
    this.timeRequest = options.timeRequest
  }

  /** Called after each step of the planner. Wakes Raft if the planner waits for a leader. */
  decided(): void {
    const { effectRunner, lockWatch, planner, sender } = this.loginRunner
    lockWatch.update(this.#options.replicatedLog.isCaughtUp)
    this.timeRequest.update()
    const wasUsing = this.#usesUncommittedPair
    this.#usesUncommittedPair = planner.uncommittedPair !== null
    // If the log has another pair instead, this member's may have replaced that one at the server.
    // That has to be known before a waiting caller has the log's pair refreshed.
    if (wasUsing && !this.#usesUncommittedPair) void effectRunner.offerFoundPairs()
    if (!planner.needsLeader) return
    this.#options.replicatedLog.parts.runner.input({ type: "demand" })
    // Start a refresh worker now, because that takes about as long as electing a leader.
    if (planner.needsRefresh) sender.prepareRefreshWorker()
  }

  async start(): Promise<void> {
    const { isShortLived, replicatedLog } = this.#options
    this.loginRunner.decide({ type: "wake" })
    replicatedLog.parts.snapshots.scheduleCleanUp()
    // A short command exits before the server has responded.
    if (isShortLived !== true) this.pendingRevocations.start()
    await this.loginRunner.effectRunner.offerFoundPairs()
  }

  /** Cancels the timers that would start a refresh or a revocation. */
  stop(): void {
    this.pendingRevocations.stop()
    this.peerCheck.stop()
    this.logout.stop()
    this.loginRunner.lockWatch.stop()
    this.loginRunner.stopWakeUps()
  }

  /**
   * Waits until the log has this device's logout, as long as a quorum is expected. On the way the
   * member learns every pair and login that came before the logout.
   */
  async awaitLogout(): Promise<void> {
    const { views } = this.#options.replicatedLog.parts
    if (this.localLogout.isPending) await views.retryStorage()
    await views.tryUntil(() => !this.localLogout.isPending, LOGOUT_MS)
  }

  /** A removed member has handed in the result of its last refresh. */
  finalResultReceived(from: MemberId, result: ResultEntry): void {
    if (this.finalResults.accepts(from, result))
      this.loginRunner.decide({ type: "found-pairs", results: [result] })
  }

  // -- events of the log: see `LogListener` -----------------------------------------------------

  written(entry: Entry, read: SignedEntry | null): void {
    this.loginRunner.targets.entryWritten(entry, read)
    const { views } = this.#options.replicatedLog.parts
    this.loginRunner.withdrawal.entryWritten(entry.index, read?.entry, () => views.writtenState)
  }

  applied(applied: AppliedEntry, ours: boolean): void {
    const { runner, stateMachine } = this.#options.replicatedLog.parts
    const { entry, verdict } = applied
    if (entry.type === "logout" && verdict.type === "applied")
      this.localLogout.end({ epoch: entry.epoch, revokes: false })
    this.pendingRevocations.stateChanged()
    this.loginRunner.applied(applied, ours)
    if (runner.status.role !== "leader" || !isPairFromRemovedMember(applied, stateMachine.state))
      return
    // The removed member knows the tokens of this pair, so the leader has it refreshed.
    const { epoch, pair } = stateMachine.state
    this.loginRunner.decide({
      type: "demand",
      epoch,
      generation: pair?.generation ?? 0,
      force: false,
    })
  }

  restored(): void {
    const { state } = this.#options.replicatedLog.parts.stateMachine
    this.pendingRevocations.stateChanged()
    this.loginRunner.targets.stateChanged()
    this.loginRunner.decide({ type: "restored", state })
  }

  /** A pair that this member has received for the current one is better than any replacement. */
  replacementFound(result: ResultEntry): void {
    const { pair } = this.#options.replicatedLog.parts.stateMachine.state
    if (!this.loginRunner.planner.hasSuccessorOf(pair))
      this.loginRunner.decide({ type: "found-pairs", results: [result] })
  }

  compacted(): void {
    // A response for the current pair is left in the journal, and the log may lack the pair in it.
    if (this.loginRunner.journalCleanup.forgetHistory())
      void this.loginRunner.effectRunner.offerFoundPairs()
  }

  batchDone(): void {
    this.localLogout.progress({ hasQuorum: this.#options.replicatedLog.parts.runner.status.quorum })
    // The backlog may have ended with an entry that has no effect on the login.
    this.loginRunner.tokenChanged()
    this.peerCheck.pairChanged()
    this.timeRequest.update()
    this.loginRunner.lockWatch.update(this.#options.replicatedLog.isCaughtUp)
    this.loginRunner.updateStage()
  }
}
