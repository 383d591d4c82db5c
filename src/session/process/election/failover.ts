/**
 * The coordinator that a session keeps while the processes that run the member come and go. It
 * passes everything on to the current primary process's coordinator. Between two primary processes
 * it returns the last token, and remembers what callers wait for. `primary-election.ts` finds the
 * primary process.
 */

import { Announcer, ChangeNotifier } from "../../../core/base/announcer.ts"
import { isQuorateError, QuorateError, sessionClosed } from "../../../core/base/errors.ts"
import { isSameTarget, keyOfTarget, type TokenTarget } from "../../../core/oauth/targets.ts"
import type { ProviderSettings } from "../../../core/oauth/types.ts"
import { recoveryCount } from "../../../core/refresh/state/member-id.ts"
import { isOlder, type Demand, type Epoch } from "../../../core/refresh/types.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../io/wire/status-fields.ts"
import { sameToken, statusNow } from "../../../member/remote/ipc-client.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type {
  CommandReturnValue,
  CommandArgument,
  CommandName,
} from "../../../core/ports/commands.ts"
import {
  type ClusterStatus,
  type Coordinator,
  type CoordinatorEvent,
  type CurrentToken,
  type RestingState,
  tokenFor,
} from "../../../core/ports/coordinator.ts"
import type { PersistedToken } from "../../profile/state/cached-token.ts"
import { describeStage } from "../../../core/status/describe.ts"

/** How long a command waits for a primary process, in ms. */
const WAIT_FOR_PRIMARY_MS = 30_000
/** Forget requests for a token after this time. Callers wait 30 s by default and then ask again. */
const FORGET_DEMAND_MS = 60_000

interface PastDemand extends Demand {
  readonly atMs: number
}

interface Waiter {
  readonly settle: (coordinator: Coordinator) => void
  readonly fail: (error: QuorateError) => void
}

export class PrimaryProxy extends Announcer<CoordinatorEvent> implements Coordinator {
  readonly clock: Clock
  /** Reports each call of {@link PrimaryProxy.forgetCluster}, before its events. */
  readonly startsOver: ChangeNotifier = new ChangeNotifier()
  readonly #leave: () => Promise<void>
  readonly #waiters = new Set<Waiter>()
  readonly #changes = new ChangeNotifier()
  #current: Coordinator | null = null
  /**
   * True until the current primary process has caught up with what the last one reported. See
   * {@link PrimaryProxy.#atLeastLastReported}.
   */
  #mayBeBehind = false
  #unsubscribe: () => void = () => {}
  /** The token that was current when the last primary process was lost. */
  #token: CurrentToken | null = null
  #announced: CurrentToken | null = null
  #status: ClusterStatus
  /** How often the cluster had been recovered when it had that token and status. */
  #recoveries = 0
  #lastReported: Pick<ClusterStatus, "stage" | "since"> | null = null
  /**
   * The stage under the last primary process, and when it began. The new primary only knows how
   * long it has been in this stage itself.
   */
  #stageOfLastPrimary: Pick<ClusterStatus, "stage" | "since"> | null = null
  #provider: ProviderSettings | null = null
  /** Why there is no primary process. Null if the status needs none. */
  #trouble: string | null = "host_lost"
  /** The latest request for each target. */
  #demands: readonly PastDemand[] = []
  /** The targets whose tokens callers have taken while there was no primary process. */
  readonly #uses = new Map<string, TokenTarget | undefined>()
  #startsOverCount = 0
  #closed = false

  /**
   * @param leave closes the connection to the primary process, or ends the search for one.
   *   {@link PrimaryProxy.close} calls it once.
   */
  constructor(clock: Clock, leave: () => Promise<void>) {
    super()
    this.clock = clock
    this.#leave = leave
    this.#status = firstStatus(clock)
  }

  /**
   * Call this when there is a primary process. Listeners get what has changed, and requests for a
   * token that callers still wait for are sent again.
   */
  connect(coordinator: Coordinator): void {
    if (this.#closed) return
    this.#current = coordinator
    this.#mayBeBehind = this.#status.cause !== "removed"
    this.#stageOfLastPrimary = this.#lastReported
    const stops = [
      coordinator.subscribe((event) => this.#passOn(event)),
      coordinator.watchStatus(this.#changes.notify),
    ]
    this.#unsubscribe = () => stops.forEach((stop) => stop())
    const token = this.token()
    this.#passOn({ type: "token", token })
    this.emit({ type: "status", status: this.status() })
    this.#demands = this.#demands.filter(
      (demand) =>
        this.clock.nowMs() - demand.atMs < FORGET_DEMAND_MS && isStillNeeded(demand, token),
    )
    for (const { atMs: _, ...demand } of this.#demands) coordinator.demand(demand)
    for (const target of this.#uses.values()) coordinator.used(target)
    this.#uses.clear()
    for (const waiter of this.#waiters) waiter.settle(coordinator)
  }

  /**
   * Call this when the primary process is gone. Its last token and status are used until there is a
   * new primary.
   */
  disconnect(cause: "host_lost" | "closed" = "host_lost"): void {
    const coordinator = this.#current
    if (coordinator === null || this.#closed) return
    const [token, status] = [this.token(), this.status()]
    this.#token = token
    this.#status = status
    // After a removal, the next member may be of a new cluster, whose versions begin again.
    const isRemoved = status.cause === "removed"
    this.#recoveries = isRemoved ? 0 : Math.max(this.#recoveries, recoveryCount(status.members))
    this.#provider = coordinator.provider()
    this.#trouble = cause
    this.#unsubscribe()
    this.#current = null
    this.emit({ type: "status", status: this.status() })
  }

  /**
   * Call this when the profile gets another cluster, whose versions begin again. Nothing of the old
   * one is served any more, and its primary process counts as gone.
   */
  forgetCluster(): void {
    if (this.#closed) return
    this.#unsubscribe()
    this.#current = null
    this.#token = null
    this.#provider = null
    this.#status = firstStatus(this.clock)
    this.#lastReported = null
    this.#stageOfLastPrimary = null
    this.#recoveries = 0
    this.#trouble = "starting"
    this.#demands = []
    this.#uses.clear()
    this.#startsOverCount += 1
    this.startsOver.notify()
    this.#passOn({ type: "token", token: null })
    this.emit({ type: "status", status: this.status() })
  }

  /**
   * Sets the reason why there is no primary process yet. The status then shows it as the cause, for
   * example `host_silent`.
   */
  explain(cause: string): void {
    if (this.#current !== null || this.#trouble === cause || this.#closed) return
    this.#trouble = cause
    this.emit({ type: "status", status: this.status() })
  }

  /** Call this if there will be no further primary process. The waiting commands fail. */
  giveUp(error: QuorateError): void {
    this.explain(error.code.toLowerCase())
    for (const waiter of this.#waiters) waiter.fail(error)
  }

  /** Uses the token that an earlier primary process saved on the disk, until there is a primary. */
  useSavedToken(token: PersistedToken | null): void {
    if (this.#current !== null) return
    this.#token = token
    this.#announced ??= token
    // Without a token, no version counts. The profile may have a new cluster by now.
    const { epoch = 0, expiresAtMs: expiresAt = null, generation = 0, recoveries = 0 } = token ?? {}
    const stage = token === null ? this.#status.stage : "ready"
    this.#recoveries = recoveries
    this.#status = { ...this.#status, stage, epoch, expiresAt, generation }
  }

  /** Uses the state in which the last primary process closed, until there is a primary. */
  useRestingState({ provider, status }: RestingState): void {
    this.#provider = provider
    this.#status = { ...status, since: this.clock.wallMs() }
    // A member without peers would report the same.
    const isAlone = status.members.length === 1 && status.storageWitness === undefined
    this.#trouble = isAlone ? null : "starting"
  }

  token(): CurrentToken | null {
    if (this.#current === null || this.#isBehind(this.#current)) return this.#token
    return this.#current.token()
  }

  demand(demand: Demand): void {
    const target = demand.target ?? null
    const others = this.#demands.filter((one) => !isSameTarget(one.target ?? null, target))
    this.#demands = [...others, { ...demand, atMs: this.clock.nowMs() }]
    this.#current?.demand(demand)
  }

  used(target?: TokenTarget): void {
    if (this.#current === null) this.#uses.set(keyOfTarget(target ?? {}), target)
    else this.#current.used(target)
  }

  hurry(): void {
    this.#current?.hurry()
  }

  provider(): ProviderSettings | null {
    return this.#current === null ? this.#provider : this.#current.provider()
  }

  async run<C extends CommandName>(
    command: C,
    argument: CommandArgument<C>,
  ): Promise<CommandReturnValue<C>> {
    const coordinator = await this.#currentOrNext()
    const goOn = ASK_NEXT_PRIMARY[command]
    if (goOn === undefined) return coordinator.run(command, argument)
    const [{ epoch }, count] = [coordinator.status(), this.#startsOverCount]
    try {
      return await coordinator.run(command, argument)
    } catch (error) {
      if (this.#isCurrent(coordinator)) throw error
      const next = await this.#currentOrNext()
      // A login or an admission for the old cluster must not reach the new one.
      if (count !== this.#startsOverCount) throw error
      return goOn(next, argument, error, epoch)
    }
  }

  /** Resolves when there is a primary process. @throws QuorateError `TIMEOUT`, `CLOSED`. */
  async connected(): Promise<void> {
    await this.#currentOrNext()
  }

  async readNews(): Promise<void> {
    return this.#current?.readNews()
  }

  async askVoters(): Promise<void> {
    const coordinator = await this.#currentOrNext().catch(() => null)
    await coordinator?.askVoters()
    // The primary process was a command that has ended first.
    if (coordinator !== null && !this.#isCurrent(coordinator)) await this.askVoters()
  }

  async confirmState(failFast?: boolean): Promise<boolean> {
    const coordinator = await this.#currentOrNext()
    try {
      return await coordinator.confirmState(failFast)
    } catch (error) {
      if (this.#isCurrent(coordinator)) throw error
      return this.confirmState(failFast)
    }
  }

  async suspend(): Promise<void> {
    await this.#current?.suspend()
  }

  resume(): void {
    this.#current?.resume()
  }

  status(): ClusterStatus {
    const current = this.#current?.status() ?? null
    return this.#withFirstSince(
      current === null
        ? this.#statusWithoutPrimary(this.#trouble)
        : this.#atLeastLastReported(current),
    )
  }

  watchStatus(listener: () => void): () => void {
    return this.#changes.subscribe(listener)
  }

  async close(): Promise<void> {
    if (this.#closed) return
    this.disconnect("closed")
    if ((this.#trouble ?? "starting") === "starting") this.#trouble = "closed"
    this.#closed = true
    for (const waiter of this.#waiters) waiter.fail(sessionClosed())
    await this.#leave()
  }

  /** The last primary process's status, with its times recalculated for now. */
  #statusWithoutPrimary(trouble: string | null): ClusterStatus {
    return statusNow({ status: this.#status, token: this.#token }, this.clock, trouble)
  }

  /**
   * A primary process that has just started only learns the newest commit from the other members.
   * Consider a primary that tells its IPC clients about generation 6 and is then killed. The IPC
   * client that takes over finds only generation 5 committed on its disk. Without a quorum, all
   * callers would go back to that older token. So until the new primary has caught up, callers get
   * what the last primary reported.
   */
  #atLeastLastReported(status: ClusterStatus): ClusterStatus {
    if (this.#current === null || !this.#isBehind(this.#current, status)) return status
    const { cause, epoch, expiresAt, generation, since, stage } = this.#statusWithoutPrimary(
      status.cause ?? "starting",
    )
    return { ...status, cause, epoch, expiresAt, generation, since, stage }
  }

  #isBehind(current: Coordinator, status?: ClusterStatus): boolean {
    if (!this.#mayBeBehind) return false
    const now = status ?? current.status()
    // A logout without a quorum, and a removal, end the token without a newer version.
    const hasEnded = (now.loggedOutEpoch ?? -1) >= this.#status.epoch || now.cause === "removed"
    this.#mayBeBehind =
      !hasEnded && recoveryCount(now.members) <= this.#recoveries && isOlder(now, this.#status)
    return this.#mayBeBehind
  }

  /** If the stage continues under the next primary process, its start time stays. */
  #withFirstSince(status: ClusterStatus): ClusterStatus {
    const { stage } = status
    if (this.#stageOfLastPrimary?.stage !== stage) this.#stageOfLastPrimary = null
    const since = Math.min(status.since, this.#stageOfLastPrimary?.since ?? Infinity)
    this.#lastReported = { stage, since }
    return { ...status, since }
  }

  #isCurrent(coordinator: Coordinator): boolean {
    return this.#current === coordinator || this.#closed
  }

  /**
   * Returns the current coordinator, or waits for the next one.
   *
   * @throws QuorateError `TIMEOUT`, `CLOSED`.
   */
  #currentOrNext(): Promise<Coordinator> {
    if (this.#current !== null) return Promise.resolve(this.#current)
    return new Promise((resolve, reject) => {
      if (this.#closed) return reject(sessionClosed())
      if (this.#trouble === "host_denied") return reject(noPrimary(this.#trouble))
      const finish = (): void => {
        this.#waiters.delete(waiter)
        cancel()
      }
      const waiter: Waiter = {
        settle: (coordinator) => (finish(), resolve(coordinator)),
        fail: (error) => (finish(), reject(error)),
      }
      const cancel = this.clock.timer(this.clock.nowMs() + WAIT_FOR_PRIMARY_MS, () =>
        waiter.fail(noPrimary(this.#trouble ?? "starting")),
      )
      this.#waiters.add(waiter)
    })
  }

  /**
   * Passes an event on. If a new primary process starts with a token that listeners know already,
   * they get no event.
   */
  #passOn(event: CoordinatorEvent): void {
    if (event.type === "status") {
      return this.emit({
        ...event,
        status: this.#withFirstSince(this.#atLeastLastReported(event.status)),
      })
    }
    if (event.type === "token") {
      if (this.#current !== null && this.#isBehind(this.#current)) return
      if (sameToken(event.token, this.#announced)) return
      this.#announced = event.token
    }
    this.emit(event)
  }
}

/**
 * What to ask the next primary process if the last one exited before it responded to a command. The
 * command may or may not have been carried out. Commands without an entry here fail: if the user
 * accepted a risk once, the command must not run twice.
 */
const ASK_NEXT_PRIMARY: {
  readonly [C in CommandName]?: (
    next: Coordinator,
    argument: CommandArgument<C>,
    error: unknown,
    epochBefore: Epoch,
  ) => Promise<CommandReturnValue<C>>
} = {
  // Repeating this changes nothing.
  configure: (next, argument) => next.run("configure", argument),
  // The same device is only admitted once.
  admit: (next, argument) => next.run("admit", argument),
  // If the login was committed and has been refreshed since, a second one would bring back a used
  // refresh token. So the log accepts it only as the first change of the epoch since it was given.
  login: async (next, { login }, error, epochBefore) => {
    const repeated = login.after === undefined ? { after: epochBefore, isRepeated: true } : {}
    try {
      return await next.run("login", { login: { ...login, ...repeated } })
    } catch (secondError) {
      const token = next.token()
      if (token?.accessToken === login.tokens.accessToken) return token
      // A primary process that couldn't keep that promise hasn't got the call.
      throw isQuorateError(secondError) && secondError.code === "HOST_BUSY" ? error : secondError
    }
  },
  // Never repeated, because it could log out of a newer login by now.
  logout: async (next, _, error) => {
    if (next.token() !== null) throw error
  },
}

function firstStatus(clock: Clock): ClusterStatus {
  return { ...INITIAL_CLUSTER_STATUS, cause: "starting", since: clock.wallMs() }
}

function noPrimary(cause: string): QuorateError {
  const { text } = describeStage({ stage: "connecting", cause, suspects: [], members: [] })
  const message = `the profile's primary process cannot be reached (${cause})`
  return new QuorateError("TIMEOUT", "retryable", message, {
    hint: text ?? undefined,
    statusCause: cause,
  })
}

/** True while the newest token isn't newer than the one that the caller has seen. */
function isStillNeeded(demand: Demand, newest: CurrentToken | null): boolean {
  const token = tokenFor(newest, demand.target ?? null)
  if (token === null) return true
  if (token.epoch !== demand.epoch) return token.epoch < demand.epoch
  return token.generation <= demand.generation
}
