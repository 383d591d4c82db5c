/**
 * Membership, one of a member's three units: who belongs to the cluster, whom this member trusts,
 * and whether it is still a member itself. It is built on the replicated log, and doesn't know the
 * login.
 */

import type { CommandArgument, RecoverPreview } from "../../core/ports/commands.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { LogParts, ReplicatedLog } from "../raft/replicated-log.ts"
import type { MemberContext, RunState } from "../types.ts"
import { Admissions } from "./admit.ts"
import { CarryOver } from "./carry-over.ts"
import { harden } from "./harden.ts"
import { GracefulLeave } from "./leave.ts"
import { readMark, writeMark } from "./mark.ts"
import { StaleDiskGuard } from "./old-disk.ts"
import { recoverQuorum } from "./recover-quorum.ts"
import { Rejoin } from "./rejoin.ts"
import { remove, renounce } from "./remove.ts"
import { RemovedDevices } from "./removed-devices.ts"
import { Trust } from "./trust.ts"
import { VersionAnnouncer } from "./version-announcer.ts"

/** What membership reports to the member. No constructor calls it. */
export interface MembershipListener {
  /** This member lost its log. It must not vote or refresh until it has been admitted again. */
  logLost(): void
  /** This member was removed, and the mark for that is on its disk. */
  removed(): void
  /** The store failed. The member has to stop. */
  failed(error: unknown): void
}

export interface MembershipOptions extends MemberContext {
  readonly listener: MembershipListener
  readonly replicatedLog: ReplicatedLog
  readonly run: RunState
}

export class Membership {
  readonly admissions: Admissions
  readonly carryOver: CarryOver
  readonly gracefulLeave: GracefulLeave
  readonly oldDisk: StaleDiskGuard
  readonly rejoin: Rejoin
  readonly removedDevices: RemovedDevices
  readonly trust: Trust
  readonly versionAnnouncer: VersionAnnouncer
  readonly #options: MembershipOptions & LogParts
  #isRemoved: boolean

  /** @throws QuorateError kind `store`. */
  constructor(options: MembershipOptions) {
    const parts = (this.#options = { ...options, ...options.replicatedLog.parts })
    this.#isRemoved = readMark(options.storage).type === "removed"
    const admissions = (this.admissions = new Admissions(parts))
    const carryOver = (this.carryOver = new CarryOver(parts))
    const oldDisk = (this.oldDisk = new StaleDiskGuard({ ...parts, carryOver }))
    const trust = (this.trust = new Trust({ ...parts, oldDisk }))
    const logLost = (): void => options.listener.logLost()
    this.rejoin = new Rejoin({ ...parts, admissions, carryOver, logLost, oldDisk, trust })
    this.removedDevices = new RemovedDevices(parts)
    this.versionAnnouncer = new VersionAnnouncer({ ...parts, trust })
    this.gracefulLeave = new GracefulLeave({ ...parts, isRemoved: () => this.#isRemoved, trust })
  }

  get isRemoved(): boolean {
    return this.#isRemoved
  }

  /** False if this member was removed or waits to rejoin. It then neither votes nor refreshes. */
  get isActive(): boolean {
    return !this.#isRemoved && !this.rejoin.waitsToRejoin
  }

  /** Called when this member learns that it was removed. That still holds after a restart. */
  end(): void {
    const { addressBook, listener, log, run, self, stateMachine, storage } = this.#options
    const { waitsToRejoin, mayBeReadmitted } = this.rejoin
    if (this.#isRemoved) return
    if (waitsToRejoin ? mayBeReadmitted : run.isClosed || run.hasStopped) return
    try {
      writeMark(storage, { type: "removed" })
    } catch (error) {
      return listener.failed(error)
    }
    log?.info("this device was removed")
    // Another machine with the same disk has asked for the new ID.
    if (!waitsToRejoin && addressBook.newerId(self, stateMachine.state)) this.oldDisk.noteCopy()
    this.#isRemoved = true
    listener.removed()
  }

  /** Called after each batch of inputs to the log. */
  batchDone(): void {
    const { proposals, replicatedLog } = this.#options
    this.carryOver.progress(proposals, replicatedLog.isCaughtUp)
    this.removedDevices.batchDone()
  }

  // -- commands: each is described in its own file ----------------------------------------------

  harden(isPreview: boolean): Promise<void> {
    return harden(this.#options, isPreview)
  }

  recoverQuorum(argument: CommandArgument<"recover">): Promise<RecoverPreview> {
    const { admissions, carryOver, rejoin, trust } = this
    const parts = { ...this.#options, admissions, carryOver, rejoin, trust }
    return recoverQuorum({ ...parts, isRemoved: () => this.#isRemoved }, argument)
  }

  remove(id: MemberId, holderIsGone: boolean): Promise<void> {
    return remove(this.#options, id, holderIsGone)
  }

  renounce(): Promise<boolean> {
    return renounce(this.#options)
  }
}
