/**
 * The login, one of a member's three units. It runs a {@link LoginRunner} on the replicated log,
 * and adds what only the member of a cluster does: it spreads logouts, retries revocations, and
 * submits its last results after its removal. It sees membership only through the options below.
 *
 * To follow a refresh, start at `LoginRunner.decide`: the planner in core/refresh/planner decides,
 * and refresh/run-effects.ts performs.
 */

import type { Entry } from "../core/raft/types.ts"
import { queueRankOf } from "../core/refresh/planner/schedule.ts"
import type { SignedEntry } from "../core/refresh/state/apply-signed.ts"
import type { ClockReadings, MemberId, ResultEntry } from "../core/refresh/types.ts"
import { type LoginOwner, LoginRunner, type LoginRunnerOptions } from "./login-runner.ts"
import { ClusterLogout, type ClusterLogoutOptions } from "./logout.ts"
import type { ReplicatedLog } from "./raft/replicated-log.ts"
import { createRefreshPlanner } from "./refresh/earliest.ts"
import { isPairFromRemovedMember, PostRemovalResults } from "./refresh/final-results.ts"
import { PeerCheck } from "./refresh/peer-check.ts"
import { endpointOfCluster } from "./refresh/send.ts"
import { PendingRevocations, type PendingRevocationsOptions } from "./revocation.ts"
import type { AppliedEntry } from "./state/state-machine.ts"
import type { MemberContext, MemberOptions } from "./types.ts"

export interface ClusterLoginOptions
  extends MemberContext, Pick<MemberOptions, "endpoint">, Pick<LoginRunnerOptions, "oldDisk"> {
  readonly carryOver: LoginRunnerOptions["carryOver"] & ClusterLogoutOptions["carryOver"]
  /** The member around this login. No constructor calls it. */
  readonly member: Pick<LoginOwner, "isOver" | "isRemoved" | "stageInput" | "status" | "stop">
  readonly replicatedLog: ReplicatedLog
  readonly survey: PendingRevocationsOptions["survey"]
}

export class ClusterLogin {
  readonly finalResults: PostRemovalResults
  readonly logout: ClusterLogout
  readonly peerCheck: PeerCheck
  readonly runner: LoginRunner
  readonly pendingRevocations: PendingRevocations
  readonly #options: ClusterLoginOptions

  constructor(options: ClusterLoginOptions) {
    this.#options = options
    const { member, replicatedLog, self, sleep } = options
    const { stateMachine } = replicatedLog.parts
    const endpoint = endpointOfCluster(stateMachine, options.endpoint)
    const parts = { ...options, ...replicatedLog.parts, endpoint }
    this.peerCheck = new PeerCheck({
      ...parts,
      isSending: (pair) => this.runner.offlineSender.isSending(pair),
      plansToSend: (pair) => this.runner.offlineSender.plansToSend(pair),
    })
    this.runner = new LoginRunner({
      ...parts,
      members: () => member.status().members,
      owner: this.#owner(),
      patientClock: sleep.patientClock,
      peerCheck: this.peerCheck,
      planner: createRefreshPlanner(
        { ...options, needsConsent: (pair) => options.oldDisk?.mayLackTarget(pair) === true },
        stateMachine,
      ),
      rank: () => queueRankOf(self, replicatedLog.leader, stateMachine.state.members),
    })
    const { commands, targets } = this.runner
    this.pendingRevocations = new PendingRevocations({ ...parts, commands })
    this.logout = new ClusterLogout({
      ...parts,
      login: this.runner,
      statusChanged: () => this.runner.emit({ type: "status", status: member.status() }),
      confirmed: (epoch) => this.pendingRevocations.logoutConfirmed(epoch),
    })
    this.finalResults = new PostRemovalResults({ ...parts, targets })
  }

  #owner(): LoginOwner {
    const { member, replicatedLog, sleep } = this.#options
    return {
      get isOver() {
        return member.isOver
      },
      get isRemoved() {
        return member.isRemoved === true
      },
      mayDecide: () => {
        if (member.isOver) return false
        sleep.check()
        return true
      },
      decided: () => this.#decided(),
      now: () => this.now(),
      stageInput: () => member.stageInput(),
      status: () => member.status(),
      stop: (error) => member.stop(error),
      tokenGiven: () => replicatedLog.parts.snapshots.scheduleCleanUp(),
    }
  }

  now(): ClockReadings {
    const { replicatedLog, server } = this.#options
    return server.instant(replicatedLog.parts.stateMachine.state.members.length === 1)
  }

  #decided(): void {
    const { planner, sender } = this.runner
    if (!planner.needsLeader) return
    this.#options.replicatedLog.parts.runner.input({ type: "demand" })
    // Start a refresh worker now, because that takes about as long as electing a leader.
    if (planner.needsRefresh) sender.prepareRefreshWorker()
  }

  async start(): Promise<void> {
    const { isShortLived, replicatedLog } = this.#options
    this.runner.decide({ type: "wake" })
    replicatedLog.parts.snapshots.scheduleCleanUp()
    // A short command exits before the server has responded.
    if (isShortLived !== true) this.pendingRevocations.start()
    await this.runner.effectRunner.offerFoundPairs()
  }

  /** Cancels the timers that would start a refresh or a revocation. */
  stop(): void {
    this.pendingRevocations.stop()
    this.peerCheck.stop()
    this.logout.stop()
    this.runner.stopWakeUps()
  }

  /** A removed member has handed in the result of its last refresh. */
  finalResultReceived(from: MemberId, result: ResultEntry): void {
    if (this.finalResults.accepts(from, result))
      this.runner.decide({ type: "found-pairs", results: [result] })
  }

  // -- events of the log: see `LogListener` -----------------------------------------------------

  written(entry: Entry, read: SignedEntry | null): void {
    this.runner.targets.entryWritten(entry, read)
    this.runner.sender.entryWritten(entry.index, read?.entry)
  }

  applied(applied: AppliedEntry, ours: boolean): void {
    const { runner, stateMachine } = this.#options.replicatedLog.parts
    const { entry, verdict } = applied
    if (entry.type === "logout" && verdict.type === "applied")
      this.runner.commands.logoutCommitted(entry.epoch)
    this.runner.applied(applied, ours)
    if (runner.status.role !== "leader" || !isPairFromRemovedMember(applied, stateMachine.state))
      return
    // The removed member knows the tokens of this pair, so the leader has it refreshed.
    const { epoch, pair } = stateMachine.state
    this.runner.decide({ type: "demand", epoch, generation: pair?.generation ?? 0, force: false })
  }

  restored(): void {
    const { state } = this.#options.replicatedLog.parts.stateMachine
    this.runner.targets.restored()
    this.runner.decide({ type: "restored", state })
  }

  /** A pair that this member has received for the current one is better than any replacement. */
  replacementFound(result: ResultEntry): void {
    const { pair } = this.#options.replicatedLog.parts.stateMachine.state
    if (!this.runner.planner.hasSuccessorOf(pair))
      this.runner.decide({ type: "found-pairs", results: [result] })
  }

  needsEntries(): boolean {
    return this.runner.targets.needsEntries
  }

  compacted(): void {
    // A response for the current pair is left in the journal, and the log may lack the pair in it.
    if (this.runner.forgetHistory()) void this.runner.effectRunner.offerFoundPairs()
  }

  batchDone(): void {
    this.runner.commands.progress(this.#options.replicatedLog.parts.runner.status.quorum)
    this.peerCheck.pairChanged()
    this.runner.updateStage()
  }
}
