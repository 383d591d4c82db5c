/**
 * Runs one login: feeds the refresh planner its inputs, executes its decisions, and serves the
 * callers. Devices and fleets share this code. They differ in the log on which all of them agree
 * ({@link SharedLog}), and in who runs the login ({@link LoginOwner}): `cluster-login.ts` or
 * `packages/fleet/src/member/login.ts`.
 */

import { Announcer } from "../core/base/announcer.ts"
import type { QuorateError } from "../core/base/errors.ts"
import type { TokenTarget } from "../core/oauth/targets.ts"
import type { ProposalEnd } from "../core/raft/types.ts"
import type { RefreshPlanner } from "../core/refresh/planner/planner.ts"
import type { PlannerInput } from "../core/refresh/planner/types.ts"
import type { QueueRank } from "../core/refresh/planner/schedule.ts"
import { publicKeyFromMemberId } from "../core/refresh/state/member-id.ts"
import { loginExpiresSoon, loginExpiryFields } from "../core/refresh/status/status.ts"
import type { ClusterState, ClockReadings, TokenPair } from "../core/refresh/types.ts"
import type { Clock } from "../core/ports/clock.ts"
import type { ClusterStatus, CoordinatorEvent, CurrentToken } from "../core/ports/coordinator.ts"
import { ServedToken } from "./current-token.ts"
import { logApplied, logPlannerInput, logRetry } from "./log.ts"
import { LoginCommands, type LoginCommandsOptions } from "./login.ts"
import type { Proposals, SharedLog } from "./raft/proposals.ts"
import { journalCleanup, JournalReader } from "./refresh/records.ts"
import { ResultBuilder, type SenderOptions } from "./refresh/result.ts"
import { EffectRunner, type EffectRunnerOptions } from "./refresh/run-effects.ts"
import { OfflineSender } from "./refresh/send-offline.ts"
import { RefreshSender } from "./refresh/send.ts"
import { TargetRenewals } from "./refresh/target-renewals.ts"
import { Targets, type TargetsOptions } from "./refresh/targets.ts"
import { wakeUpTimer } from "./refresh/wake-up.ts"
import type { AppliedEntry } from "./state/state-machine.ts"
import { type StageInput, type StageSince, StatusChanges } from "./status-changes.ts"
import type { MemberContext } from "./types.ts"

/** The member that runs a login, or the process of a fleet. */
export interface LoginOwner {
  /** True once no refresh may start here any more. */
  readonly isOver: boolean
  /** True if this device was removed from its cluster. */
  readonly isRemoved?: boolean
  /** Called before the planner runs. Returns false if the planner must not run any more. */
  mayDecide(): boolean
  /** The planner has run, and its decisions were performed. */
  decided(): void
  /** The store failed or an invariant broke. The login has to stop here permanently. */
  stop(error: unknown): void
  now(): ClockReadings
  status(): ClusterStatus
  stageInput(): StageInput
  /** Subscribers have just got another token. */
  tokenGiven?(): void
}

export interface LoginRunnerOptions
  extends
    Omit<SenderOptions, "member" | "planner" | "targets">,
    Omit<LoginCommandsOptions, "identity">,
    Pick<EffectRunnerOptions, "transport">,
    Pick<TargetsOptions, "peers">,
    Pick<MemberContext, "clock" | "log" | "random" | "send"> {
  readonly carryOver: EffectRunnerOptions["carryOver"]
  readonly owner: LoginOwner
  readonly planner: RefreshPlanner
  /** For commands that wait for their entry. Whoever runs the log reports the outcomes to it. */
  readonly proposals: Proposals
  /** It reports back through {@link LoginRunner.applied} and {@link LoginRunner.proposalEnded}. */
  readonly proposer: SharedLog
  /** For wake-ups that may be late. @defaultValue `clock` */
  readonly patientClock?: Clock
  /**
   * The order in which the devices or processes refresh a token. Usually the first one does it, and
   * the others find the new token.
   */
  readonly rank: () => QueueRank
}

export class LoginRunner extends Announcer<CoordinatorEvent> {
  readonly commands: LoginCommands
  readonly effectRunner: EffectRunner
  /** See `refresh/records.ts`. */
  readonly forgetHistory: () => boolean
  readonly offlineSender: OfflineSender
  readonly planner: RefreshPlanner
  readonly sender: RefreshSender
  readonly targets: Targets
  readonly #options: LoginRunnerOptions
  readonly #callersToken: ServedToken
  readonly #renewals: TargetRenewals
  readonly #statusChanges: StatusChanges
  readonly #wakeUpAt: (at: number | null) => void
  /**
   * Wakes the planner for work that no caller waits for, such as the last refresh of an unused
   * login. May be late.
   */
  readonly #laterWakeUpAt: (at: number | null) => void
  #pair: TokenPair | null
  #isTokenReadable: boolean
  #isClosed = false

  constructor(options: LoginRunnerOptions) {
    super()
    this.#options = options
    const { clock, owner, patientClock = clock, planner, proposals, stateMachine } = options
    this.planner = planner
    const member = {
      planner,
      decide: (input: PlannerInput): void => this.decide(input),
      stop: (error: unknown): void => owner.stop(error),
      get isOver(): boolean {
        return owner.isOver
      },
      isLoggedOut: (): boolean => this.commands.isLoggedOut(),
    }
    const targets = (this.targets = new Targets({ ...options, member }))
    targets.stateChanged()
    const parts = { ...options, member, targets }
    const resultBuilder = new ResultBuilder(parts)
    const forgetHistory = (this.forgetHistory = journalCleanup(parts))
    this.sender = new RefreshSender(parts, resultBuilder)
    // A refresh worker of an earlier run may still be sending for the refresh lock in the snapshot.
    this.sender.stateChanged()
    this.offlineSender = new OfflineSender(parts, resultBuilder)
    this.effectRunner = new EffectRunner({
      ...parts,
      attempted: (event) => this.emit(event),
      forgetHistory,
      journalReader: new JournalReader(parts, resultBuilder),
      offlineSender: this.offlineSender,
      sender: this.sender,
    })
    this.commands = new LoginCommands(options, stateMachine, proposals)
    this.#callersToken = new ServedToken({
      ...options,
      loginCommands: this.commands,
      isRemoved: () => owner.isRemoved === true,
      refused: () => targets.refused,
      changed: (token) => this.#tokenChanged(token),
    })
    this.#renewals = new TargetRenewals({
      ...options,
      demand: (demand) => targets.demand(demand),
    })
    this.#statusChanges = new StatusChanges(
      clock,
      () => owner.stageInput(),
      () => this.emit({ type: "status", status: owner.status() }),
    )
    this.#wakeUpAt = this.#wakeUpTimer(clock)
    this.#laterWakeUpAt = this.#wakeUpTimer(patientClock)
    this.#pair = stateMachine.state.pair
    this.#isTokenReadable = stateMachine.token !== null
    this.#learnFromPair()
  }

  #wakeUpTimer(clock: Clock): (at: number | null) => void {
    return wakeUpTimer({
      clock,
      wake: () => this.decide({ type: "wake" }),
      prepareRefreshWorker: () => {
        if (this.#options.owner.mayDecide()) this.sender.prepareRefreshWorker()
      },
    })
  }

  // -- the planner ------------------------------------------------------------------------------

  decide(input: PlannerInput): void {
    const { log, owner } = this.#options
    if (!owner.mayDecide()) return
    logPlannerInput(log, input)
    try {
      for (const effect of this.planner.step(input, owner.now())) this.effectRunner.perform(effect)
    } catch (error) {
      // An invariant broke, or an entry cannot be encoded. The login stops, and the application
      // around it goes on.
      return owner.stop(error)
    }
    logRetry(log, input, { planner: this.planner, now: () => owner.now() })
    this.#callersToken.announce()
    owner.decided()
    this.#wakeUpAt(this.planner.nextWakeAt)
    this.#laterWakeUpAt(this.planner.laterWakeAt)
  }

  // -- the log ----------------------------------------------------------------------------------

  /** @param ours true if this run proposed the entry. */
  applied({ entry, verdict }: AppliedEntry, ours: boolean): void {
    const { log, stateMachine } = this.#options
    logApplied(log, entry, verdict)
    if (verdict.type === "applied") this.targets.applied(entry)
    this.decide({ type: "applied", state: stateMachine.state, entry, verdict, ours })
  }

  /**
   * Another process has changed the state. `ours` is true if it has the refresh lock that this run
   * asked for.
   */
  followed(state: ClusterState, ours: boolean): void {
    this.decide({ type: "followed", state, ours })
  }

  proposalEnded(id: string, result: ProposalEnd): void {
    this.effectRunner.proposalEnded(id, result)
  }

  /**
   * Called when the log may have another current pair. Returns true if it has, or if this device
   * can open the pair now because the keys arrived after it.
   */
  pairChanged(): boolean {
    const { stateMachine } = this.#options
    this.sender.stateChanged()
    this.#learnFromPair()
    const { pair } = stateMachine.state
    const isReadable = stateMachine.token !== null
    if (pair === this.#pair && isReadable === this.#isTokenReadable) return false
    this.#pair = pair
    this.#isTokenReadable = isReadable
    this.targets.pairChanged()
    this.#callersToken.announce()
    return true
  }

  /** Keeps a copy of what an older release would drop from the pair. */
  #learnFromPair(): void {
    const { notes, programs, stateMachine } = this.#options
    const { members, pair, removed } = stateMachine.state
    const box = (notes ?? programs) && pair && stateMachine.accessBox(pair)
    if (!box) return
    notes?.learn(pair.epoch, box)
    // The programs that this device may serve depend on the pair and on the members.
    const readers = members.filter(({ capability }) => capability !== "witness")
    const devices = readers.map(({ id }) => publicKeyFromMemberId(id))
    // Every former member may still have the keys of 0.4.0.
    const known = [...members.map(({ id }) => id), ...removed].map(publicKeyFromMemberId)
    const isSecret = devices.length > 1 && known.every((key) => devices.includes(key))
    const oldKeys = isSecret ? (box.programKeys ?? []) : null
    programs?.learn({ devices, oldKeys, programs: box.programs ?? {} })
  }

  // -- callers ----------------------------------------------------------------------------------

  token(): CurrentToken | null {
    return this.#callersToken.token()
  }

  used(target?: TokenTarget): void {
    this.decide({ type: "used" })
    if (target !== undefined) this.#renewals.used(target)
  }

  /** Callers may get another token than before, although the log has no new entry. */
  tokenChanged(): void {
    this.#callersToken.announce()
  }

  /** The server's time was corrected, so every token expires earlier or later. */
  timeChanged(): void {
    this.#callersToken.timeChanged()
  }

  #tokenChanged(token: CurrentToken | null): void {
    const { clock, owner, stateMachine } = this.#options
    this.emit({ type: "token", token })
    if (!this.isHeard) return
    if (loginExpiresSoon(loginExpiryFields(stateMachine.state, token), clock.wallMs()))
      this.emit({ type: "status", status: owner.status() })
    owner.tokenGiven?.()
  }

  /** The present stage, and since when it holds. */
  stage(): StageSince {
    return this.#statusChanges.current()
  }

  /**
   * Called when the stage may have changed. Without subscribers no status is derived, and no timer
   * waits for a change that time alone brings.
   */
  updateStage(): void {
    this.#statusChanges.rememberLock(this.#options.stateMachine)
    if (this.isHeard && !this.#isClosed) this.#statusChanges.reportChanges()
  }

  override subscribe(listener: (event: CoordinatorEvent) => void): () => void {
    const unsubscribe = super.subscribe(listener)
    this.updateStage()
    return unsubscribe
  }

  override emit(event: CoordinatorEvent): void {
    super.emit(event)
  }

  // -- the end ----------------------------------------------------------------------------------

  stopWakeUps(): void {
    this.#wakeUpAt(null)
    this.#laterWakeUpAt(null)
  }

  /** No refresh follows in this run. Callers are told why. */
  end(error?: QuorateError): void {
    this.#stopParts(error)
    this.#callersToken.announce()
    this.updateStage()
  }

  close(): void {
    this.#isClosed = true
    this.#stopParts()
  }

  #stopParts(error?: QuorateError): void {
    this.stopWakeUps()
    this.#statusChanges.stop()
    this.#renewals.stop()
    this.#options.proposals.close(error)
  }
}
