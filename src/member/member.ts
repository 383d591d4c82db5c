/**
 * One member of the cluster at work. It owns the parts, gives each its inputs, and performs what
 * they ask for. To follow a refresh, start at `decide`: the planner in core/refresh/planner
 * decides, refresh/run-effects.ts performs. Commands and status for callers are in coordinator.ts.
 *
 * Everything but requests to the token endpoint is synchronous. Nothing here reads a real clock,
 * because the simulator runs this file too.
 */

import { isQuorateError, QuorateError, removed } from "../core/base/errors.ts"
import type { Persisted } from "../core/raft/types.ts"
import type { RefreshPlanner } from "../core/refresh/planner/planner.ts"
import type { PlannerInput } from "../core/refresh/planner/types.ts"
import { queueRankOf } from "../core/refresh/planner/schedule.ts"
import type { Instant, MemberId } from "../core/refresh/types.ts"
import type { Clock } from "../core/ports/clock.ts"
import type { ClusterStatus } from "../core/ports/coordinator.ts"
import type { Storage } from "../core/ports/storage.ts"
import type { TokenEndpoint } from "../core/ports/token-endpoint.ts"
import { foundingMembers } from "../io/wire/members.ts"
import type { MemberOptions } from "./types.ts"
import { logRefused } from "./log.ts"
import { type LoginOwner, LoginRunner } from "./login-runner.ts"
import { AddressBook } from "./membership/address-book.ts"
import { Admissions } from "./membership/admit.ts"
import { Surrender } from "./membership/surrender.ts"
import { Peers, VersionAnnouncer } from "./membership/peers.ts"
import { CarryOver } from "./membership/carry-over.ts"
import { Rejoin } from "./membership/rejoin.ts"
import { UnendedLogin } from "./revocation.ts"
import { Trust } from "./membership/trust.ts"
import { RaftRunner, type RaftRunnerHandlers } from "./raft/runner.ts"
import { EntryApplier } from "./raft/apply-entries.ts"
import { LogLevels } from "./raft/levels.ts"
import { Proposer } from "./raft/proposals.ts"
import { Snapshots } from "./raft/snapshots.ts"
import { Voting } from "./raft/voters.ts"
import { MessageReceiver } from "./receive.ts"
import { endpointOfCluster } from "./refresh/send.ts"
import { plannerOf } from "./refresh/earliest.ts"
import { StateMachine } from "./state/state-machine.ts"
import { type StageInput, StatusReport } from "./status.ts"
import { ServerClock } from "./time/server-clock.ts"
import { SleepDetector } from "./time/sleep.ts"

/** After a stop because of a full disk, the profile is opened again after this time, in ms. */
const REOPEN_AFTER_MS = 5_000

export class Member implements LoginOwner {
  readonly login: LoginRunner
  readonly admissions: Admissions
  readonly stateMachine: StateMachine
  readonly planner: RefreshPlanner
  readonly runner: RaftRunner
  readonly peers: Peers
  readonly levels: LogLevels
  readonly versionAnnouncer: VersionAnnouncer
  readonly server: ServerClock
  readonly snapshots: Snapshots
  readonly addressBook: AddressBook
  readonly voting: Voting
  readonly carryOver: CarryOver
  readonly rejoin: Rejoin
  readonly trust: Trust
  readonly unendedLogin: UnendedLogin
  readonly proposer: Proposer
  /** Returns null until the cluster knows its provider. */
  readonly endpoint: () => TokenEndpoint | null
  /** The clock with timers that check for a sleep of the machine before they fire. */
  readonly clock: Clock
  /** True if this member has stopped because the others use a newer quorate. */
  isOutdated = false
  readonly #options: MemberOptions
  /**
   * Timers of this clock don't check for a sleep, because a stopped member has nothing to do after
   * one.
   */
  readonly #machineClock: Clock
  readonly #entries = new EntryApplier(this)
  readonly #receiver: MessageReceiver
  readonly #surrender: Surrender
  readonly #statusReport: StatusReport
  readonly #sleep: SleepDetector
  #leader: MemberId | null = null
  #stopped = false
  #removed: boolean
  #closed = false
  #handsOver: boolean
  #cancelReopen: () => void = () => {}

  /** @throws QuorateError kind `store` when the store cannot be read, or was never bootstrapped. */
  constructor(given: MemberOptions) {
    const sleep = (this.#sleep = new SleepDetector(given.clock, () => this.#sleepEnded()))
    const clock = (this.clock = sleep.clock)
    this.#machineClock = given.clock
    const parts = (this.#options = { ...given, clock })
    const { self, crypto, storage } = parts
    const persisted = loaded(storage)
    this.#removed = storage.readBlob("removed")?.[0] === 1
    const run = crypto.randomBytes(9)
    const server = (this.server = new ServerClock(clock, storage))
    const peers = (this.peers = new Peers(self, clock, storage, parts.release, parts.oldestLevel))
    const stateMachine = (this.stateMachine = new StateMachine(
      { ...parts, server, newerRelease: () => peers.newerRelease() },
      parts.founders.clusterId,
      foundingMembers(parts.founders),
    ))
    stateMachine.keysOpened = () => this.#entries.currentPairChanged()
    stateMachine.restore(persisted.snapshot.data)
    const addressBook = (this.addressBook = new AddressBook(
      self,
      parts.transport,
      parts.contacts,
      persisted.snapshot.config,
    ))
    stateMachine.checkLevels(persisted.entries)
    const levels = (this.levels = new LogLevels({ ...parts, addressBook, peers, stateMachine }))
    this.planner = plannerOf(parts, stateMachine)
    const options = { ...parts.raft, self }
    const runner = (this.runner = new RaftRunner(
      { ...parts, options },
      persisted,
      this.#raftHandlers(levels),
    ))
    const proposer = (this.proposer = new Proposer(run, runner, stateMachine))
    const endpoint = (this.endpoint = endpointOfCluster(stateMachine, parts.endpoint))
    const raft = { levels, peers, proposer, runner }
    const partsSoFar = { ...parts, ...raft, addressBook, endpoint, member: this, server, sleep }
    const trust = (this.trust = new Trust({ ...partsSoFar, stateMachine }))
    const shared = { ...partsSoFar, stateMachine, trust }
    this.unendedLogin = new UnendedLogin(shared)
    const versionAnnouncer = (this.versionAnnouncer = new VersionAnnouncer(shared))
    const voting = (this.voting = new Voting(shared))
    const carryOver = (this.carryOver = new CarryOver(shared))
    const rejoin = (this.rejoin = new Rejoin({ ...shared, carryOver, voting }))
    const login = (this.login = new LoginRunner({
      ...shared,
      carryOver,
      members: () => this.status().members,
      owner: this,
      patientClock: sleep.patientClock,
      planner: this.planner,
      rank: () => queueRankOf(self, this.#leader, stateMachine.state.members),
      rejoin,
    }))
    for (const entry of persisted.entries) this.#entries.entryWritten(entry)
    addressBook.updateTransport(stateMachine.state, persisted.snapshot.index)
    const { targets } = login
    this.#receiver = new MessageReceiver({ ...shared, rejoin, targets, versionAnnouncer, voting })
    this.#surrender = new Surrender({ ...shared, targets })
    this.#handsOver = parts.handsOver !== false
    this.#statusReport = new StatusReport({
      ...shared,
      handsOver: () => this.#handsOver,
    })
    this.admissions = new Admissions(parts, this)
    this.snapshots = new Snapshots({ ...shared, versionAnnouncer })
    if (!this.#removed) return
    runner.close()
    login.proposals.close(removed())
  }

  #raftHandlers(levels: LogLevels): RaftRunnerHandlers {
    const { transport } = this.#options
    return {
      send: (to, message) => {
        if (levels.maySend(to, message)) transport.send(to, { type: "raft", message })
      },
      levelOf: (write) => levels.levelOfWrite(write),
      written: (entry) => this.#entries.written(entry),
      restore: (snapshot) => this.#entries.restore(snapshot),
      apply: (entry) => this.#entries.apply(entry),
      proposalEnded: (id, result) => {
        this.login.proposalEnded(id, result)
        this.voting.proposalEnded(id, result)
      },
      batchDone: () => this.#batchDone(),
      stopped: (error) => this.stop(error),
    }
  }

  /** This member lost its log. It stops voting until another member has admitted it again. */
  logLost(): void {
    this.#options.log?.info("stops voting until another member has admitted it again")
    this.#stopParts()
    this.login.updateStage()
  }

  /**
   * The leader as the planner knows it. A new leader is named only after the entries that it
   * brought were applied.
   */
  get leader(): MemberId | null {
    return this.#leader
  }

  /** Term of the newest applied entry. */
  get appliedTerm(): number {
    return this.#entries.appliedTerm
  }

  get hasStopped(): boolean {
    return this.#stopped
  }

  /**
   * True if this member no longer votes or refreshes, because it was closed or removed, has stopped
   * or waits to rejoin.
   */
  get isOver(): boolean {
    return this.#closed || this.#stopped || this.#removed || this.rejoin.waitsToRejoin
  }

  get isRemoved(): boolean {
    return this.#removed
  }

  async start(): Promise<void> {
    if (this.#removed) return void this.#surrender.start(() => this.#listen())
    await this.#listen()
    if (this.rejoin.looksForOthers()) return
    if (this.rejoin.oldDisk.hasLostLog) return this.rejoin.startRejoin()
    this.runner.input({ type: "wake" })
    this.decide({ type: "wake" })
    this.snapshots.scheduleCleanUp()
    // A short command ends before the server has answered.
    if (this.#options.isShortLived !== true) this.unendedLogin.start()
    await this.login.effectRunner.offerFoundPairs()
  }

  /**
   * Starts the network. A removed member ignores all messages, and only hands in token pairs that
   * the others lack.
   */
  #listen(): Promise<void> {
    return this.#options.transport.start({
      resends: this.#options.lastResort === "resend",
      message: (from, message) => {
        if (!this.#removed) this.#receiver.message(from, message)
      },
      peer: (id, up, program) => {
        if (this.#removed) return
        if (program !== undefined) this.peers.rememberProgram(id, program)
        this.#receiver.peer(id, up)
        this.login.emit({ type: "member", id, connected: up })
      },
      refused: (reason, key) => {
        logRefused(this.#options.log, reason, key)
        if (key !== undefined) this.peers.refused(reason, key)
        this.login.updateStage()
      },
      dismissed: (by) => {
        if (this.trust.believesRemovalBy(by)) this.endMembership()
        return this.#removed ? this.#surrender.pairs : Promise.resolve([])
      },
      surrendered: (from, result) => {
        if (this.#surrender.accepts(from, result))
          this.decide({ type: "found-pairs", results: [result] })
      },
    })
  }

  /**
   * Called before the machine sleeps. No refresh starts until the machine has woken up, or has
   * stayed awake after all.
   */
  pauseForSleep(): void {
    this.#options.log?.info("the machine is about to sleep")
    // The application announces sleeps, so it will also announce the next one.
    this.#handsOver = true
    this.login.effectRunner.pauseForSleep()
  }

  /** Called when the system reports that the machine woke up or has other addresses. */
  woke(): void {
    this.#sleep.woke()
    this.unendedLogin.start()
    this.#options.transport.kick()
  }

  /**
   * Nothing happens any more after this has returned. The promise resolves when network, courier
   * and storage are closed.
   */
  async close(): Promise<void> {
    this.snapshots.cleanUp()
    this.#closed = true
    this.#stopParts()
    this.rejoin.stop()
    this.#cancelReopen()
    this.login.close()
    await this.#options.transport.close()
    this.#options.courier.close()
    this.#options.storage.close()
  }

  stop(error: unknown): void {
    if (this.isOver) return
    this.#options.log?.info("the member has stopped", { error })
    this.#stopped = true
    this.isOutdated = isQuorateError(error) && error.code === "OUTDATED"
    this.#stopParts()
    void this.#options.transport.close()
    const known = isQuorateError(error) ? error : undefined
    if (known?.code === "STORE_FULL") this.#reopenLater()
    this.login.end(known)
  }

  /**
   * A full disk may have room again later, and the refused write has left nothing behind. So
   * opening the profile again continues with what is on the disk. After any other failed write it
   * is unknown what is on the disk, so the member stays stopped.
   */
  #reopenLater(): void {
    const clock = this.#machineClock
    this.#cancelReopen = clock.timer(clock.nowMs() + REOPEN_AFTER_MS, this.#options.reopen)
  }

  /**
   * This member was removed from its cluster. It stops deciding and refreshing, also after a
   * restart.
   */
  endMembership(): void {
    const { waitsToRejoin, mayBeReadmitted } = this.rejoin
    if (waitsToRejoin ? mayBeReadmitted || this.#removed : this.isOver) return
    try {
      this.#options.storage.writeBlob("removed", new Uint8Array([1]))
    } catch (error) {
      return this.stop(error)
    }
    this.#options.log?.info("this device was removed")
    // Another machine with the same disk has asked for the new ID.
    if (!waitsToRejoin && this.addressBook.newerId(this.#options.self, this.stateMachine.state))
      this.rejoin.oldDisk.noteCopy()
    this.#removed = true
    this.#stopParts()
    void this.#surrender.start(() => Promise.resolve())
    this.login.end(removed())
  }

  /**
   * Replaces this member's log, then has the profile opened again.
   *
   * @throws QuorateError kind `store`.
   */
  replaceLog(persisted: Persisted, admission: Uint8Array): void {
    this.rejoin.stopVoting()
    this.rejoin.replaceLog(persisted, admission)
  }

  #stopParts(): void {
    this.unendedLogin.stop()
    this.runner.close()
    this.login.stopWakeUps()
    this.snapshots.stop()
  }

  #batchDone(): void {
    const { leader } = this.runner.status
    if (leader !== this.#leader) {
      // The old leader or its followers don't answer, although their connections may be open. A
      // machine that is gone or has another address closes no connection, so the transport has to
      // probe them.
      if (leader === null && this.peers.connected().length > 0) this.#options.transport.kick()
      this.#leader = leader
      this.decide({ type: "leader", leader })
    }
    this.#entries.batchDone()
    if (this.#sleep.hasCaughtUp(this.runner.status)) this.decide({ type: "caught-up" })
    this.voting.update(this.appliedTerm)
    if (
      this.runner.status.role !== "leader" &&
      this.addressBook.isSelfRemoved(this.stateMachine.state)
    ) {
      this.endMembership()
    }
    const { commands, proposals } = this.login
    const { quorum, term } = this.runner.status
    proposals.progress()
    this.carryOver.progress(proposals, this.#leader !== null && this.appliedTerm === term)
    commands.progress(quorum)
    this.login.updateStage()
  }

  // -- the planner ------------------------------------------------------------------------------

  now(): Instant {
    return this.server.instant(this.stateMachine.state.members.length === 1)
  }

  decide(input: PlannerInput): void {
    this.login.decide(input)
  }

  mayDecide(): boolean {
    if (this.isOver) return false
    this.#sleep.check()
    return true
  }

  decided(): void {
    if (!this.planner.needsLeader) return
    this.runner.input({ type: "demand" })
    // Start a courier now, because that takes about as long as electing a leader.
    if (this.planner.needsRefresh) this.login.sender.prepareCourier()
  }

  tokenGiven(): void {
    this.snapshots.scheduleCleanUp()
  }

  status(): ClusterStatus {
    return this.#statusReport.status(this.login.stage(), this.login.token())
  }

  stageInput(): StageInput {
    return this.#statusReport.stageInput()
  }

  // -- sleep ------------------------------------------------------------------------------------

  /**
   * After a sleep, nothing that this member knew before counts as current, neither the leader nor
   * what its turn allows.
   */
  #sleepEnded(): void {
    this.#options.log?.info("woke from a sleep, or moved")
    this.login.effectRunner.resume()
    this.voting.memberStays(this.#options.self)
    this.decide({ type: "resumed" })
    this.runner.input({ type: "resumed" })
    this.#options.transport.kick()
  }
}

function loaded(storage: Storage): Persisted {
  const persisted = storage.load()
  if (persisted !== null) return persisted
  throw new QuorateError("STORE_UNUSABLE", "store", "the store was never initialised")
}
