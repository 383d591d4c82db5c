/**
 * One member of the cluster. It consists of three units, which this file builds, connects, starts
 * and stops:
 *
 * - the replicated log (raft/replicated-log.ts), which depends on neither of the others;
 * - membership (membership/membership.ts), which uses the log;
 * - the login (cluster-login.ts), which uses the log, and membership only through interfaces.
 *
 * A unit receives the fully constructed units below it, and reports upwards through a listener.
 * Commands and status for callers are in coordinator.ts.
 *
 * Everything but requests to the token endpoint is synchronous. Nothing here reads a real clock,
 * because the simulator runs this file too.
 */

import { isQuorateError, QuorateError, deviceRemovedError } from "../core/base/errors.ts"
import type { PersistedState } from "../core/raft/types.ts"
import type { ClusterStatus } from "../core/ports/coordinator.ts"
import type { Storage } from "../core/ports/storage.ts"
import { ClusterLogin } from "./cluster-login.ts"
import { logClosedConnection } from "./log.ts"
import { Membership, type MembershipListener } from "./membership/membership.ts"
import type { LogListener } from "./raft/log-listener.ts"
import { ReplicatedLog } from "./raft/replicated-log.ts"
import { MessageReceiver } from "./receive.ts"
import { StatusReport } from "./status.ts"
import { ServerClock } from "./time/server-clock.ts"
import { SleepDetector } from "./time/sleep.ts"
import type { MemberContext, MemberOptions, RunState } from "./types.ts"

/** After a stop because of a full disk, the profile is opened again after this time, in ms. */
const REOPEN_AFTER_MS = 5_000

export class Member {
  readonly context: MemberContext
  readonly replicatedLog: ReplicatedLog
  readonly membership: Membership
  readonly login: ClusterLogin
  readonly #options: MemberOptions
  readonly #run: { -readonly [Name in keyof RunState]: RunState[Name] }
  readonly #receiver: MessageReceiver
  readonly #statusReport: StatusReport
  #cancelReopen: () => void = () => {}

  /** @throws QuorateError kind `store` when the store cannot be read, or was never bootstrapped. */
  constructor(options: MemberOptions) {
    this.#options = options
    const persisted = loaded(options.storage)
    const handsOver = options.handsOver !== false
    const run = (this.#run = {
      isClosed: false,
      hasStopped: false,
      isOutdated: false,
      isDiskFull: false,
      handsOver,
    })
    const sleep = new SleepDetector(options.clock, () => this.#sleepEnded())
    const server = new ServerClock(sleep.clock, options.storage)
    const context = (this.context = { ...options, clock: sleep.clock, server, sleep })

    const replicatedLog = new ReplicatedLog(context, persisted, this.#logListener())
    const listener = this.#membershipListener()
    const membership = new Membership({ ...context, listener, replicatedLog, run })
    const { carryOver, oldDisk, rejoin, trust, versionAnnouncer } = membership
    const login = new ClusterLogin({
      ...context,
      carryOver,
      oldDisk,
      replicatedLog,
      survey: rejoin.survey,
      member: {
        get isOver() {
          return isOver(run, membership)
        },
        get isRemoved() {
          return membership.isRemoved
        },
        stageInput: () => this.#statusReport.stageInput(),
        status: () => this.status(),
        stop: (error) => this.#stop(error),
      },
    })
    this.replicatedLog = replicatedLog
    this.membership = membership
    this.login = login

    const parts = { ...context, ...replicatedLog.parts }
    this.#statusReport = new StatusReport({ ...parts, login, membership, replicatedLog, run })
    this.#receiver = new MessageReceiver({
      ...parts,
      failed: (error) => this.#stop(error),
      login: login.runner,
      logout: login.logout,
      peerCheck: login.peerCheck,
      rejoin,
      trust,
      versionAnnouncer,
    })
    replicatedLog.replay(persisted)
    if (!membership.isRemoved) return
    replicatedLog.stop()
    parts.proposals.close(deviceRemovedError())
  }

  #logListener(): LogListener {
    return {
      written: (entry, read) => this.login.written(entry, read),
      applied: (applied, ours) => this.login.applied(applied, ours),
      restored: () => this.login.restored(),
      proposalEnded: (id, result) => this.login.runner.proposalEnded(id, result),
      leaderChanged: (leader) => this.login.runner.decide({ type: "leader", leader }),
      caughtUp: () => this.login.runner.decide({ type: "caught-up" }),
      checkPair: () => this.login.runner.pairChanged(),
      pairSettled: () => {
        const { voters } = this.replicatedLog.parts.runner.status.config
        this.membership.versionAnnouncer.announceToAll(voters)
      },
      needsEntries: () => this.login.needsEntries(),
      compacted: () => this.login.compacted(),
      replacementFound: (result) => this.login.replacementFound(result),
      removed: () => this.membership.end(),
      batchDone: () => {
        this.membership.batchDone()
        this.login.batchDone()
        this.#options.storageWitness?.changed()
      },
      failed: (error) => this.#stop(error),
    }
  }

  #membershipListener(): MembershipListener {
    return {
      logLost: () => {
        this.#options.log?.info("not voting until another member readmits this one")
        this.#stopUnits()
        this.login.runner.updateStage()
      },
      removed: () => {
        this.#stopUnits()
        void this.login.finalResults.start(() => Promise.resolve())
        this.login.runner.end(deviceRemovedError())
      },
      failed: (error) => this.#stop(error),
    }
  }

  status(): ClusterStatus {
    return this.#statusReport.status(this.login.runner.stage(), this.login.runner.token())
  }

  // -- start and stop ---------------------------------------------------------------------------

  async start(): Promise<void> {
    const { isRemoved, oldDisk, rejoin } = this.membership
    if (isRemoved) return void this.login.finalResults.start(() => this.#listen())
    await this.#listen()
    if (rejoin.looksForOthers()) return
    if (oldDisk.hasLostLog) return rejoin.startRejoin()
    this.replicatedLog.parts.runner.input({ type: "wake" })
    this.membership.removedDevices.start()
    await this.login.start()
  }

  /**
   * Starts the network. A removed member ignores all messages, and only hands in token pairs that
   * the others lack.
   */
  #listen(): Promise<void> {
    const { lastResort, log, transport } = this.#options
    const { login, membership } = this
    const { peers } = this.replicatedLog.parts
    return transport.start({
      resends: lastResort === "resend",
      message: (from, message) => {
        if (!membership.isRemoved) this.#receiver.message(from, message)
      },
      peer: (id, up, program) => {
        if (membership.isRemoved) return
        if (program !== undefined) peers.rememberProgram(id, program)
        this.#receiver.peer(id, up)
        login.runner.emit({ type: "member", id, connected: up })
      },
      refused: (reason, key) => {
        logClosedConnection(log, reason, key)
        if (key !== undefined) peers.refused(reason, key)
        login.runner.updateStage()
      },
      unreachable: (key, codes) => peers.dialFailed(key, codes),
      dismissed: (by) => {
        if (membership.trust.believesRemovalBy(by)) membership.end()
        return membership.isRemoved ? login.finalResults.pairs : Promise.resolve([])
      },
      removalDelivered: (to) => membership.removedDevices.told(to),
      surrendered: (from, result) => login.finalResultReceived(from, result),
    })
  }

  /**
   * Nothing happens any more after this has returned. The promise resolves when network, refresh
   * worker and storage are closed.
   */
  async close(): Promise<void> {
    this.replicatedLog.parts.snapshots.cleanUp()
    this.#run.isClosed = true
    this.#stopUnits()
    this.membership.rejoin.stop()
    this.#cancelReopen()
    this.login.runner.close()
    await this.#options.transport.close()
    this.#options.worker.close()
    this.#options.storage.close()
  }

  /** The store failed or an invariant broke. */
  #stop(error: unknown): void {
    if (isOver(this.#run, this.membership)) return
    this.#options.log?.info("the member has stopped", { error })
    const known = isQuorateError(error) ? error : undefined
    this.#run.hasStopped = true
    this.#run.isOutdated = known?.code === "OUTDATED"
    this.#run.isDiskFull = known?.code === "STORE_FULL"
    this.#stopUnits()
    void this.#options.transport.close()
    if (this.#run.isDiskFull) this.#reopenLater()
    this.login.runner.end(known)
  }

  #stopUnits(): void {
    this.login.stop()
    this.membership.removedDevices.stop()
    this.replicatedLog.stop()
  }

  /**
   * A full disk may have room again later, and the failed write has left nothing behind. So opening
   * the profile again continues with what is on the disk. After any other failed write it is
   * unknown what is on the disk, so the member stays stopped.
   */
  #reopenLater(): void {
    // This clock doesn't check for a sleep, because a stopped member has nothing to do after one.
    const { clock, reopen } = this.#options
    this.#cancelReopen = clock.timer(clock.nowMs() + REOPEN_AFTER_MS, reopen)
  }

  // -- sleep ------------------------------------------------------------------------------------

  /**
   * Called before the machine sleeps. No refresh starts until the machine has woken up, or has
   * stayed awake after all.
   */
  pauseForSleep(): void {
    this.#options.log?.info("the machine is about to sleep")
    // The application announces sleeps, so it will also announce the next one.
    this.#run.handsOver = true
    this.login.runner.effectRunner.pauseForSleep()
  }

  /** Called when the system reports that the machine woke up or has other addresses. */
  woke(): void {
    this.context.sleep.woke()
    this.login.pendingRevocations.start()
    this.#options.transport.kick()
  }

  /**
   * After a sleep, nothing that this member knew before counts as current, neither the leader nor
   * what its refresh lock allows.
   */
  #sleepEnded(): void {
    const { log, self, transport } = this.#options
    const { runner, voting } = this.replicatedLog.parts
    log?.info("resumed from sleep, or the network changed")
    this.login.runner.effectRunner.resume()
    this.login.peerCheck.woke()
    voting.memberStays(self)
    this.login.runner.decide({ type: "resumed" })
    runner.input({ type: "resumed" })
    this.#options.storageWitness?.woke()
    transport.kick()
    this.membership.removedDevices.callRepeatedly()
  }
}

/** Returns true if the member no longer votes or refreshes. */
function isOver({ hasStopped, isClosed }: RunState, membership: Membership): boolean {
  return isClosed || hasStopped || !membership.isActive
}

function loaded(storage: Storage): PersistedState {
  const persisted = storage.load()
  if (persisted !== null) return persisted
  throw new QuorateError("STORE_UNUSABLE", "store", "the store was never initialised")
}
