/**
 * The fallback of a device without a quorum. Presents the shared login and the standby login as one
 * token source, so that callers notice a switch only as a `token` event. If there is no standby
 * login, it passes everything through, and reports in the status when the user should create one.
 *
 * `core/standby/switch.ts` makes the decisions from the facts of `observer.ts`, and this class
 * carries them out. Nothing here touches a file or a real clock, because the simulator runs it too.
 */

import { Announcer, ChangeNotifier } from "../../../core/base/announcer.ts"
import { omitUndefined } from "../../../core/base/defined.ts"
import { sessionClosed } from "../../../core/base/errors.ts"
import type { TokenTarget } from "../../../core/oauth/targets.ts"
import type { Demand } from "../../../core/refresh/types.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type {
  CommandReturnValue,
  CommandArgument,
  CommandName,
  LoginTokens,
} from "../../../core/ports/commands.ts"
import {
  type AttemptEvent,
  type ClusterStatus,
  type Coordinator,
  type CoordinatorEvent,
  type CurrentToken,
  tokenFor,
  type TokenSource,
} from "../../../core/ports/coordinator.ts"
import { clusterFacts } from "../../../core/standby/cluster-state.ts"
import { sameToken } from "../../../member/remote/ipc-client.ts"
import { isDemandUnmet } from "../../../member/login/waiting-callers.ts"
import { coordinatorOf } from "../../contracts/coordinator-of.ts"
import { OpenDemands } from "./demands.ts"
import { StandbyKeepAlive } from "./idle-use.ts"
import { type RunningStandby, StandbyLogin, type StandbyOptions } from "./login.ts"
import { Observer } from "./observer.ts"
import { revokeBoth } from "./revoke-both.ts"
import { Selector } from "./selector.ts"
import type { SavedLogin } from "../../profile/standby/types.ts"
import { verifySharedLogin } from "./verify.ts"
import { publicGeneration } from "../../profile/standby/versions.ts"

interface Update {
  /** The cluster's event that caused the update. */
  readonly event?: CoordinatorEvent
  /** True if the standby login should be used without waiting for the cluster. */
  readonly switchesNow?: boolean
}

export class StandbySwitch extends Announcer<CoordinatorEvent> implements TokenSource {
  /** This token source, with the administration of both logins. */
  readonly coordinator: Coordinator
  readonly clock: Clock
  readonly #options: StandbyOptions
  readonly #standby: StandbyLogin
  readonly #selector: Selector
  readonly #demands: OpenDemands
  readonly #observer: Observer
  readonly #idleUse: StandbyKeepAlive
  readonly #unsubscribe: () => void
  readonly #changes = new ChangeNotifier()
  /** The open demands that the standby login has got. */
  #forwarded = new WeakSet<Demand>()
  #announcedToken: CurrentToken | null = null
  #announcedStatus = ""
  /** Whether the shared login's stage may be `relogin`. It saves each refresh a few statuses. */
  #needsLogin = true
  #fallbackRefreshes = 0
  #stopWatching: (() => void) | null = null
  /** The update that is running, and those that wait for it. */
  readonly #updates: Update[] = []
  /** True from {@link StandbySwitch.startOver} until the next member runs. */
  #isBetweenClusters = false
  #isClosed = false

  constructor(options: StandbyOptions) {
    super()
    this.clock = options.clock
    this.#options = options
    this.#standby = new StandbyLogin(options, (event) => this.#standbyChanged(event))
    this.#selector = new Selector(options)
    this.#demands = new OpenDemands(options.clock, () => this.#update())
    this.#observer = new Observer(options, {
      standby: this.#standby,
      selector: this.#selector,
      demands: this.#demands,
    })
    this.#idleUse = new StandbyKeepAlive(options.clock, options.idleLimitMs)
    this.#unsubscribe = options.shared.subscribe((event) => this.#sharedChanged(event))
    this.coordinator = {
      ...coordinatorOf(this, options.shared),
      run: (command, argument) => this.#run(command, argument),
      hurry: () => this.#hurry(),
      suspend: () => this.#suspend(),
      resume: () => this.#resume(),
      watchStatus: (listener) => this.#watchStatus(listener),
    }
  }

  /** Opens the standby login, if there is one. The shared coordinator must be running. */
  async start(): Promise<void> {
    this.#standby.reload()
    await this.#standby.settled()
    this.#update()
  }

  /** The profile gets another cluster. The standby login's files may not be deleted yet. */
  startOver(): void {
    this.#isBetweenClusters = true
    this.#update()
  }

  token(): CurrentToken | null {
    return this.#selector.token()
  }

  /** The cluster gets every demand, because an idle cluster elects no leader without one. */
  demand(demand: Demand): void {
    const { shared } = this.#options
    const selector = this.#selector
    const isCurrent = isDemandUnmet(demand, this.token())
    if (isCurrent) this.#demands.add(demand)
    if (selector.selection === null) shared.demand(demand)
    else if (isCurrent && !(selector.active && selector.hasFreshSharedToken()))
      demandNext(shared, selector.active ? { ...demand, isRejected: undefined } : demand)
    this.#update()
  }

  /** A caller has stopped waiting for the token that it demanded. */
  gaveUp(): void {
    this.#demands.fail()
    this.#update()
  }

  used(target?: TokenTarget): void {
    this.#selector.active?.coordinator.used(target)
    this.#options.shared.used(target)
    if (this.#selector.active === null) this.#keepStandbyAlive()
    else this.#update()
  }

  #hurry(): void {
    this.#options.shared.hurry()
    this.#usableStandby()?.coordinator.hurry()
  }

  /** Commands are for the cluster. The standby login follows what they change. */
  async #run<C extends CommandName>(
    command: C,
    argument: CommandArgument<C>,
  ): Promise<CommandReturnValue<C>> {
    if (command === "login" && this.#options.store.readBinding()?.id != null)
      await this.#standby.refuseOwnTokens((argument as CommandArgument<"login">).login)
    if (command === "logout") await this.#standby.endIfAfterLogout()
    try {
      if (command === "revoke") {
        const request = argument as CommandArgument<"revoke">
        return (await revokeBoth(
          this.#options.shared,
          this.#standby,
          request,
        )) as CommandReturnValue<C>
      }
      if (command === "sign-out")
        return (await this.#signOut(
          argument as CommandArgument<"sign-out">,
        )) as CommandReturnValue<C>
      const answer = await this.#options.shared.run(command, argument)
      // The tokens may be those of the current login, whose version callers know by another number.
      const isRenumbered = command === "login" && this.#selector.selection !== null
      return isRenumbered ? ((this.token() ?? answer) as CommandReturnValue<C>) : answer
    } finally {
      await this.#standby.check()
    }
  }

  async #signOut(request: CommandArgument<"sign-out">): Promise<void> {
    const { shared, store } = this.#options
    await shared.run("sign-out", request)
    // The last device signs out with a logout. A sign-out that has failed changes nothing.
    await this.#standby.endIfAfterLogout()
    await this.#standby.check()
    // A process may have ended the binding, and been killed before it deleted the tokens.
    await store.deleteUnbound()
  }

  /** True if the log on the disk says so. The status does only once there is a quorum. */
  async wasSharedLoginRejected(): Promise<boolean> {
    const login = await this.#options.store.readSharedLogin()
    return login?.isRejected === true || login?.mayBeRevoked === true
  }

  /** See `StandbyLogin.template`. */
  standbyTemplate(): Promise<SavedLogin> {
    return this.#standby.template()
  }

  /**
   * Stores a standby login. Switches to it at once if callers have no valid token.
   *
   * @returns the token that callers get now.
   */
  async createStandby(login: LoginTokens, template: SavedLogin): Promise<CurrentToken> {
    await this.#standby.create(login, template)
    this.#update({ switchesNow: !this.#observer.hasValidToken() })
    const token = this.token()
    if (token === null || this.#isClosed) throw sessionClosed()
    return token
  }

  /** See `verify.ts`. Never rejects, because the standby login exists whatever happens here. */
  async verifyStandby(signal: AbortSignal): Promise<void> {
    await verifySharedLogin(this.#options, signal).catch(() => {})
    this.#update()
  }

  async #suspend(): Promise<void> {
    await Promise.all([
      this.#options.shared.suspend(),
      this.#usableStandby()?.coordinator.suspend(),
    ])
  }

  #resume(): void {
    this.#demands.restart()
    this.#options.shared.resume()
    this.#usableStandby()?.coordinator.resume()
  }

  status(): ClusterStatus {
    return this.#merged(this.#options.shared.status())
  }

  #watchStatus(listener: () => void): () => void {
    const stops = [this.#changes.subscribe(listener), this.#options.shared.watchStatus(listener)]
    return () => stops.forEach((stop) => stop())
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#unsubscribe()
    this.#demands.settle(null)
    this.#stopWatching?.()
    await Promise.all([this.#standby.close(), this.#options.shared.close()])
  }

  #usableStandby(): RunningStandby | null {
    return this.#standby.binding && this.#standby.usable(this.#options.shared.status())
  }

  #keepStandbyAlive(): void {
    if (this.#standby.binding?.id != null && this.#idleUse.isDue())
      this.#usableStandby()?.coordinator.used()
  }

  #sharedChanged(event: CoordinatorEvent): void {
    // The callers may be in short-lived processes, whose use shows here only as new tokens.
    if (event.type === "token") this.#keepStandbyAlive()
    if (event.type === "status") {
      this.#observer.noteQuorum(event.status)
      this.#needsLogin = event.status.stage === "relogin"
    }
    if (event.type === "attempt") return this.#sharedAttempted(event)
    if (event.type === "member") this.emit(event)
    this.#update({ event })
  }

  #sharedAttempted(event: AttemptEvent): void {
    const isGranted = event.outcome === "granted"
    if (isGranted && this.#observer.lacksQuorum && !this.#options.shared.status().quorum)
      this.#fallbackRefreshes += 1
    // A failure of the idle login must not end a caller's wait for the other one.
    if (isGranted || this.#selector.active === null) this.emit(this.#renumbered(event))
  }

  #standbyChanged(event: CoordinatorEvent | null): void {
    if (event?.type === "token" || event === null) this.#forwarded = new WeakSet()
    if (event?.type !== "attempt") return this.#update()
    const token = this.token()
    // The idle standby login is refreshed too, to keep it alive.
    if (token === null || (this.#selector.active === null && this.#demands.isEmpty)) return
    if (event.outcome === "granted") this.#fallbackRefreshes += 1
    const { epoch, generation } = this.#selector.active ? this.#renumbered(event) : token
    this.emit({ ...event, epoch, generation, standby: true })
  }

  #renumbered(event: AttemptEvent): AttemptEvent {
    const { active, selection } = this.#selector
    if (selection === null || (active === null && event.epoch !== selection.epoch)) return event
    const generation = publicGeneration(event.generation, selection)
    return { ...event, epoch: selection.epoch, generation }
  }

  /** Listeners and the two coordinators may call back, so updates never nest. */
  #update(update: Update = {}): void {
    if (this.#updates.push(update) > 1) return
    try {
      for (const { event, switchesNow = false } of this.#updates) {
        if (this.#isClosed) return
        this.#select(switchesNow)
        this.#announceToken(event)
        this.#announceStatus(event)
        this.#forwardDemands()
        this.#watchWhileWaiting()
        this.#changes.notify()
      }
    } finally {
      this.#updates.length = 0
    }
  }

  #select(switchesNow: boolean): void {
    this.#standby.reload()
    const { binding } = this.#standby
    this.#isBetweenClusters &&= this.#options.shared.status().members.length === 0
    if (binding === null || this.#isBetweenClusters) return this.#selector.clear()
    if (!this.#options.isEnabled) return
    const status = this.#options.shared.status()
    if (this.#standby.isOpening(status)) return
    this.#demands.settle(this.token())
    const epoch = Math.max(binding.epoch, status.epoch)
    const current = this.#selector.latest(epoch)
    const { serves: login } = this.#observer.decide(status, current, switchesNow)
    const standby = this.#standby.usable(status)
    this.#selector.serve({ login, standby, epoch, current }, this.#announcedToken)
  }

  #forwardDemands(): void {
    const standby = this.#usableStandby()
    if (standby === null) return
    const { shared } = this.#options
    const { refreshesShared, refreshesStandby } = this.#observer.decide(shared.status())
    const isActive = this.#selector.active !== null
    if (refreshesShared) demandNext(shared, { force: false })
    if (!refreshesStandby) return
    for (const demand of this.#demands.all.filter((one) => !this.#forwarded.has(one))) {
      this.#forwarded.add(demand)
      demandNext(standby.coordinator, isActive ? demand : { force: demand.force })
    }
  }

  #announceToken(event: CoordinatorEvent | undefined): void {
    const [token, before] = [this.token(), this.#announcedToken]
    this.#announcedToken = token
    this.#demands.settle(token)
    if (this.#standby.binding === null) {
      if (event?.type === "token") this.emit(event)
    } else if (!sameToken(token, before)) this.emit({ type: "token", token })
  }

  #announceStatus(event: CoordinatorEvent | undefined): void {
    const shared = event?.type === "status" ? event.status : null
    const mayDiffer =
      this.#standby.binding !== null || this.#demands.isOverdue || this.#isLoggedOut()
    if (shared === null && !mayDiffer) return
    const status = shared === null ? this.status() : this.#merged(shared)
    const summary = [
      status.stage,
      status.cause,
      status.standby,
      status.singleGrant,
      status.standbyRisk,
      status.fallbackAdvice,
    ].join()
    const isNews = summary !== this.#announcedStatus
    this.#announcedStatus = summary
    if (isNews || (shared !== null && this.#selector.active === null))
      this.emit({ type: "status", status })
  }

  /** The user may create the standby login in another process, such as the CLI. */
  #watchWhileWaiting(): void {
    if (!this.#isClosed && this.#waitsWithoutCluster()) {
      this.#stopWatching ??= this.#options.store.watch(() => this.#update())
      return
    }
    this.#stopWatching?.()
    this.#stopWatching = null
  }

  #waitsWithoutCluster(): boolean {
    const { shared } = this.#options
    const needsLogin = this.#needsLogin && shared.status().stage === "relogin"
    // Without a login, calls make no demand.
    if (!this.#demands.isOverdue && !needsLogin && !this.#isLoggedOut()) return false
    const { isFullPeer, state } = clusterFacts(shared.status())
    return isFullPeer && state !== "available"
  }

  #isLoggedOut(): boolean {
    const { shared } = this.#options
    return shared.token() === null && shared.status().epoch > 0
  }

  #merged(shared: ClusterStatus): ClusterStatus {
    const fallbackRefreshes = this.#fallbackRefreshes || undefined
    return { ...this.#observer.status(shared), ...omitUndefined({ fallbackRefreshes }) }
  }
}

/** Asks a login for the token after its current one, whatever version the caller knows that by. */
function demandNext(
  login: TokenSource,
  { force, isRejected, target }: Pick<Demand, "force" | "isRejected" | "target">,
): void {
  const token = login.token()
  if (token === null) return
  const generation = tokenFor(token, target ?? null)?.generation ?? 0
  login.demand({ epoch: token.epoch, generation, force, isRejected, target })
}
