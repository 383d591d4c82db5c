/**
 * The life cycle of one member of the cluster: it starts and stops the member's three units, gives
 * them the network's events, and handles sleep and failure. `assemble.ts` builds the units and
 * supplies every dependency below. Commands and status for callers are in `coordinator.ts`.
 *
 * Everything but requests to the token endpoint is synchronous. Nothing here reads a real clock,
 * because the simulator runs this file too.
 */

import { publicKeyFromMemberId } from "../core/refresh/state/member-id.ts"
import { isQuorateError, deviceRemovedError, tryOrNull } from "../core/base/errors.ts"
import type { Clock } from "../core/ports/clock.ts"
import type { Log } from "../core/ports/log.ts"
import type { RefreshWorker } from "../core/ports/refresh-worker.ts"
import type { Transport } from "../core/ports/transport.ts"
import type { ClusterStatus } from "../core/ports/coordinator.ts"
import type { ClusterLogin } from "./login/cluster-login.ts"
import { logClosedConnection } from "./log.ts"
import type { Membership } from "./membership/membership.ts"
import type { NetworkStart } from "./network-start.ts"
import type { ReplicatedLog } from "./raft/replicated-log.ts"
import type { MessageReceiver } from "./receive.ts"
import type { StatusReport } from "./status.ts"
import type { MemberStore } from "./store.ts"
import type { Wake } from "./time/sleep.ts"
import type { MemberContext, RunState, StorageWitnessLink } from "./types.ts"

/**
 * After a failed write, the member stops within this time, in ms, or as soon as its log has to
 * write. Until then its connections stay open, so that a logout still reaches the peers.
 */
const STOP_AFTER_MS = 1_000
/** After a stop because of a full disk, the profile is opened again after this time, in ms. */
const REOPEN_AFTER_MS = 5_000

export interface MemberParts {
  /** Raft and the state that it replicates. */
  readonly replicatedLog: ReplicatedLog
  /** Who belongs to the cluster, and whether this member still does. */
  readonly membership: Membership
  /** Refreshes, logouts and revocations. */
  readonly login: ClusterLogin
  /** Gives each message of a peer to the unit that it is for. */
  readonly receiver: MessageReceiver
  readonly statusReport: StatusReport
  readonly networkStart: NetworkStart
  /** The other parts read this object, and only the member changes it. */
  readonly run: { -readonly [Name in keyof RunState]: RunState[Name] }
  readonly context: MemberContext
  /** Doesn't check for a sleep, because a stopped member has nothing to do after one. */
  readonly plainClock: Clock
  readonly log: Log | null | undefined
  readonly storageWitness: StorageWitnessLink | undefined
  /** The member closes these three. */
  readonly storage: MemberStore
  readonly transport: Transport
  readonly worker: RefreshWorker
}

export class Member {
  readonly context: MemberContext
  readonly replicatedLog: ReplicatedLog
  readonly membership: Membership
  readonly login: ClusterLogin
  readonly statusReport: StatusReport
  readonly networkStart: NetworkStart
  readonly #parts: MemberParts
  #cancelStop: () => void = () => {}
  #cancelReopen: () => void = () => {}

  constructor(parts: MemberParts) {
    this.#parts = parts
    this.context = parts.context
    this.replicatedLog = parts.replicatedLog
    this.membership = parts.membership
    this.login = parts.login
    this.statusReport = parts.statusReport
    this.networkStart = parts.networkStart
    const { plainClock, storage } = parts
    storage.onFailure((error) => {
      const atMs = plainClock.nowMs() + STOP_AFTER_MS
      this.#cancelStop = plainClock.timer(atMs, () => this.stop(error))
    })
  }

  status(): ClusterStatus {
    return this.statusReport.status(this.login.loginRunner.stage(), this.login.loginRunner.token())
  }

  // -- start and stop ---------------------------------------------------------------------------

  /** @param options see `ClusterCoordinatorOptions`. */
  async start({ servesBeforeNetwork }: { readonly servesBeforeNetwork: boolean }): Promise<void> {
    const { isRemoved, oldDisk, rejoin } = this.membership
    if (isRemoved) return void this.login.finalResults.start(() => this.#listen())
    if (servesBeforeNetwork && this.#canServeWithoutNetwork()) {
      const failed = (error: unknown): void => {
        this.stop(error)
        this.context.reopen()
      }
      this.networkStart.runsInBackground(this.#listen().catch(failed))
    } else {
      await this.#listen()
      this.networkStart.ended()
    }
    if (rejoin.looksForOthers()) return
    if (oldDisk.hasLostLog) return rejoin.startRejoin()
    this.replicatedLog.parts.runner.input({ type: "wake" })
    this.membership.removedDevices.start()
    await this.login.start()
  }

  /**
   * True if callers gain by not waiting for the network, and the start itself asks no peer: neither
   * about a disk that may be old, nor before a revocation.
   */
  #canServeWithoutNetwork(): boolean {
    const { loginRunner, pendingRevocations } = this.login
    return (
      this.membership.isActive &&
      loginRunner.token() !== null &&
      pendingRevocations.sinceMs === null
    )
  }

  /**
   * Starts the network. A removed member ignores all messages, and only hands in token pairs that
   * the others lack.
   */
  #listen(): Promise<void> {
    const { context, log, receiver, transport } = this.#parts
    const { login, membership } = this
    const { peers, snapshots } = this.replicatedLog.parts
    return transport.start({
      log,
      resends: context.refreshPolicy.lastResort === "resend",
      message: (from, message) => {
        if (!membership.isRemoved) this.#receive(() => receiver.message(from, message))
      },
      peer: (id, up, program) => {
        if (membership.isRemoved) return
        if (program !== undefined) peers.rememberProgram(id, program)
        // The clean-up saves that the peer has been updated.
        if (up && peers.isRefused(publicKeyFromMemberId(id))) snapshots.scheduleCleanUp()
        this.#receive(() => receiver.peer(id, up))
        login.loginRunner.emit({ type: "member", id, connected: up })
      },
      refused: (reason, key) => {
        logClosedConnection(log, reason, key)
        if (key !== undefined && peers.refused(reason, key)) snapshots.scheduleCleanUp()
        login.loginRunner.updateStage()
      },
      unreachable: (key, codes) => {
        peers.dialFailed(key, codes)
        login.loginRunner.changes.notify()
      },
      dismissed: (by) => {
        if (membership.trust.believesRemovalBy(by)) membership.end()
        return membership.isRemoved ? login.finalResults.pairs : Promise.resolve([])
      },
      removalDelivered: (to) => membership.removedDevices.told(to),
      surrendered: (from, result) => login.finalResultReceived(from, result),
    })
  }

  #receive(handle: () => void): void {
    try {
      handle()
      this.login.loginRunner.changes.notify()
    } catch (error) {
      if (!isQuorateError(error) || error.kind !== "store") throw error
      this.stop(error)
    }
  }

  /**
   * Nothing happens any more after this has returned. The promise resolves when network, refresh
   * worker and storage are closed.
   */
  async close(): Promise<void> {
    this.replicatedLog.parts.snapshots.cleanUp()
    this.#parts.run.isClosed = true
    this.#stopUnits()
    this.membership.rejoin.stop()
    this.#cancelReopen()
    this.login.loginRunner.close()
    await this.#parts.transport.close()
    this.#parts.worker.close()
    this.#parts.storage.close()
    this.#cancelStop()
  }

  /** The store failed or an invariant broke. */
  stop(error: unknown): void {
    const { hasStopped, isClosed } = this.#parts.run
    if (hasStopped || isClosed || this.membership.isRemoved) return
    this.#parts.log?.info("the member has stopped", { error })
    const known = isQuorateError(error) ? error : undefined
    this.#parts.run.hasStopped = true
    this.#parts.run.isOutdated = known?.code === "OUTDATED"
    this.#parts.run.isDiskFull = known?.code === "STORE_FULL"
    this.#stopUnits()
    this.membership.rejoin.stop()
    void this.#parts.transport.close()
    if (this.#parts.run.isDiskFull) this.#reopenLater()
    this.login.loginRunner.end(known)
  }

  /** This member has lost its log. It must not vote or refresh until it is admitted again. */
  logLost(): void {
    this.#parts.log?.info("not voting until another member readmits this one")
    this.#stopUnits()
    this.login.loginRunner.updateStage()
  }

  /** This member was removed from the cluster. */
  removed(): void {
    this.#stopUnits()
    // Every process of the profile deletes the standby login as soon as it sees the new status.
    if (this.membership.gracefulLeave.hasLeft) tryOrNull(() => this.context.spareStandbyGrant?.())
    // No snapshot follows, and a response in the journal keeps the profile from joining again. This
    // comes first, because the search for final results also applies uncommitted entries.
    tryOrNull(() => this.login.loginRunner.journalCleanup.forgetHistory())
    void this.login.finalResults.start(() => Promise.resolve())
    this.login.loginRunner.end(deviceRemovedError())
  }

  #stopUnits(): void {
    this.login.stop()
    this.membership.hardening.stop()
    this.membership.removedDevices.stop()
    this.replicatedLog.stop()
  }

  /**
   * A full disk may have room again later, and the failed write has left nothing behind. So opening
   * the profile again continues with what is on the disk. After any other failed write it is
   * unknown what is on the disk, so the member stays stopped.
   */
  #reopenLater(): void {
    const { plainClock } = this.#parts
    this.#cancelReopen = plainClock.timer(plainClock.nowMs() + REOPEN_AFTER_MS, () =>
      this.#reopen(),
    )
  }

  /** Waits until the disk has what only this process knows: a logout, a revocation, a response. */
  #reopen(): void {
    const { context, run, storage, worker } = this.#parts
    try {
      storage.flush()
      if (worker.holdsResponse?.() !== true) return context.reopen()
    } catch (error) {
      run.isDiskFull = isQuorateError(error) && error.code === "STORE_FULL"
    }
    if (run.isDiskFull) this.#reopenLater()
    else this.login.loginRunner.updateStage()
  }

  // -- sleep ------------------------------------------------------------------------------------

  /**
   * Called before the machine sleeps. No refresh starts until the machine has woken up, or has
   * stayed awake after all.
   */
  pauseForSleep(): void {
    // An earlier sleep that is noticed only now must not count as the end of this one.
    this.context.sleep.check()
    this.#parts.log?.info("the machine is about to sleep")
    this.login.loginRunner.effectRunner.pauseForSleep()
  }

  /** Called when the system reports that the machine woke up or has other addresses. */
  woke(): void {
    this.context.sleep.woke()
    this.login.pendingRevocations.start()
    this.#parts.transport.kick()
  }

  /**
   * After a sleep, nothing that this member knew before counts as current, neither the leader nor
   * what its refresh lock allows.
   */
  sleepEnded(wake: Wake): void {
    const { context, log, transport } = this.#parts
    const { runner, voting } = this.replicatedLog.parts
    log?.info("resumed from sleep, or the network changed")
    this.login.loginRunner.effectRunner.resume()
    this.login.peerCheck.woke()
    this.membership.gracefulLeave.woke()
    voting.memberStays(context.self)
    this.login.loginRunner.sleepEnded(wake)
    runner.input({ type: "resumed" })
    this.#parts.storageWitness?.woke()
    transport.kick()
    this.membership.removedDevices.callRepeatedly()
  }
}

/** Returns true if the member no longer votes or refreshes. */
export function isOver({ hasStopped, isClosed }: RunState, membership: Membership): boolean {
  return isClosed || hasStopped || !membership.isActive
}
