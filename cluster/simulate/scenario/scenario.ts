/**
 * Drives a simulated cluster through a scripted scenario: it logs in, admits members and lets time
 * pass. The members have the product's defaults, and the invariants are always checked.
 */

import { type Random, seededRandom } from "../../../src/core/base/random.ts"
import type {
  ProviderSettings,
  ReplayPolicy,
  TokenResponse,
} from "../../../src/core/oauth/types.ts"
import type { ClusterStatus } from "../../../src/core/ports/coordinator.ts"
import type { HardState } from "../../../src/core/raft/types.ts"
import { refreshPolicyOf } from "../../../src/core/refresh/planner/refresh-policy.ts"
import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import { firstIdOf } from "../../../src/core/refresh/state/members.ts"
import { HYBRID_MEMBERS_MAX } from "../../../src/core/refresh/state/token-keys.ts"
import type { Capability, ClusterState } from "../../../src/core/refresh/types.ts"
import { standbyHooks } from "../../../src/session/profile/standby/member-hooks.ts"
import type { GetTokenOptions, Token } from "../../../src/session/contracts/types.ts"
import { Device } from "../availability/device.ts"
import {
  type LoginRequest,
  type Minted,
  simulatedLoginRequests,
} from "../availability/login-requests.ts"
import type { Invariant } from "../story/invariants.ts"
import { nameOf, printVersion } from "../story/invariants.ts"
import { loginAnswer, providerSettings } from "../story/login.ts"
import type { StoryRecord } from "../story/record.ts"
import { observerWith } from "../story/tally.ts"
import {
  type CommandMethods,
  commandMethods,
  type SimulatedCoordinator,
} from "../world/coordinator.ts"
import { loadHybridKeys } from "../world/crypto.ts"
import { TODAY } from "../world/member-release.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import { IGNORE_ALL, type SimulatedMember, watchWithBoth } from "../world/watch.ts"
import { simulatedWorld, type World } from "../world/world.ts"
import { Checkers } from "./checkers.ts"
import { writtenLog, writtenState } from "./disk-state.ts"
import type { DevicesOptions, LoginChanges, ScenarioOptions } from "./options.ts"

export type { DevicesOptions, ScenarioOptions }

export const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
/** A refresh may have to wait for an earlier request (150 s) and for a pause. */
export const REFRESHED_MS: number = 10 * MINUTE_MS
/** The members have reacted to a change after this time. */
export const SETTLED_MS = 5_000
/** A device in this place reaches all others, and relays between them. */
export const EVERYWHERE = "everywhere"
/** How wrong the clock of a member may be. */
const CLOCK_ERROR_MS = 1_000

/** A member, its index or its device. */
type Who = SimulatedMember | number | Device

export class Scenario {
  readonly world: World
  readonly random: Random
  readonly policy: ReplayPolicy
  /** The device of each member. Empty without the option `application`. */
  readonly devices: Device[] = []
  /** The server's number for the grant of the last `login`. */
  family = 0
  /** Returns the tokens of a login that a session has asked the user for. */
  userAuthorizes: (device: Device, request: LoginRequest) => Minted = () =>
    this.world.server.mint(this.nowMs)
  readonly #options: ScenarioOptions
  readonly #lifetimeSeconds: number
  readonly #patienceMs: number
  readonly #checkers: Checkers

  /** No member runs yet. */
  constructor(options: ScenarioOptions = {}) {
    const {
      courierSurvives = true,
      members = 3,
      observer = observerWith(),
      watch = IGNORE_ALL,
    } = options
    this.#options = options
    this.random = options.random ?? seededRandom(options.seed ?? 1)
    this.policy = options.policy ?? { type: "strict" }
    this.#lifetimeSeconds = options.lifetimeSeconds ?? 600
    this.#patienceMs = options.patienceMs ?? 20_000
    const rules = { ...refreshPolicyOf(options), policy: this.policy }
    this.#checkers = new Checkers(rules, { ...observer, note: this.note }, () => this.world)
    this.world = simulatedWorld({
      ...options,
      ...rules,
      random: this.random,
      voters: members,
      lifetimeSeconds: this.#lifetimeSeconds,
      courierSurvives,
      standbyHooks: ({ at }) => this.devices[at] && standbyHooks(this.devices[at].store),
      watch: watchWithBoth(watchWithBoth(this.#checkers.watch, watch), {
        ...IGNORE_ALL,
        restoring: ({ at }) => this.devices[at]?.losePower(),
        started: ({ at }) => {
          const device = this.devices[at]
          if (device === undefined) return
          this.#checkers.standby.restarted(device)
          device.memberRestarted()
        },
      }),
    })
    this.record.world = this.world
    for (const member of this.members) this.#house(member)
  }

  /** A cluster whose founders all have the first token. */
  static async loggedIn(options: ScenarioOptions = {}): Promise<Scenario> {
    const scenario = new Scenario(options)
    await scenario.start()
    return scenario
  }

  /** A user's devices with one-hour tokens. The first has logged in and invited the others. */
  static async withDevices(options: DevicesOptions): Promise<Scenario> {
    // The calls of a session have timeouts of their own.
    const usual = { lifetimeSeconds: 3_600, patienceMs: Infinity, real: false, subject: "ada" }
    const scenario = new Scenario({ ...usual, ...options, members: 1, application: options })
    options.prepare?.(scenario.world)
    await scenario.start()
    for (const capability of options.invited) await scenario.invite(0, capability)
    await scenario.runFor(MINUTE_MS)
    return scenario
  }

  // -- invariants -------------------------------------------------------------------------------

  /** The checkers of the shared login. */
  get record(): StoryRecord {
    return this.#checkers.shared
  }

  /** A test fails if this isn't empty at its end. */
  get violations(): readonly string[] {
    return this.#checkers.violations
  }

  /** Stops checking one invariant, because the scenario breaks an assumption that it rests on. */
  waive(invariant: Invariant, reason: string): void {
    this.note(`invariant ${invariant} is waived: ${reason}`)
    this.#checkers.waived.add(invariant)
  }

  /** Adds a line to the observer's trace. */
  readonly note = (line: string): void => {
    this.#options.observer?.note(`${(this.nowMs / 1_000).toFixed(3)} ${line}`)
  }

  /** @throws Error if the server has revoked the grant of the last `login`. */
  mustHaveLogin(): void {
    if (this.world.server.isRevoked(this.family)) throw new Error("the login was ended")
  }

  #throwViolations(): void {
    if (this.violations.length > 0) throw new Error(this.violations.join("; "))
  }

  // -- time -------------------------------------------------------------------------------------

  get nowMs(): number {
    return this.world.scheduler.nowMs
  }

  /** The right time, in ms since 1970. */
  get wallMs(): number {
    return WORLD_EPOCH_MS + this.nowMs
  }

  /** Runs the events up to `endMs`, until the condition holds. @returns true if it does. */
  runUntil(holds: () => boolean, endMs: number): Promise<boolean> {
    return this.#run(holds, endMs, settled)
  }

  async #run(holds: () => boolean, endMs: number, afterEvent?: typeof settled): Promise<boolean> {
    if (this.#options.real !== false) await loadHybridKeys()
    await settled()
    while (!holds()) {
      const nextMs = this.world.scheduler.nextAtMs()
      if (nextMs === null || nextMs > endMs) return false
      await this.world.step()
      if (afterEvent !== undefined) await afterEvent()
    }
    return true
  }

  /** @throws Error as soon as an invariant is broken. */
  async runFor(ms: number): Promise<void> {
    const endMs = this.nowMs + ms
    const isBroken = await this.#run(() => this.violations.length > 0, endMs)
    if (!isBroken) await this.world.runUntil(endMs)
    if (this.#options.checksNextSteps === true && ms >= SETTLED_MS) this.record.nextSteps.check()
    this.#throwViolations()
  }

  /**
   * Runs until the condition holds.
   *
   * @returns how long that took, in ms.
   * @throws Error if it doesn't hold in time, or if an invariant is broken.
   */
  async until(
    what: string,
    holds: () => boolean,
    withinMs: number = this.#patienceMs,
  ): Promise<number> {
    const beganMs = this.nowMs
    const isInTime = await this.runUntil(holds, beganMs + withinMs)
    this.#throwViolations()
    if (!isInTime) throw new Error(`not within ${withinMs} ms: ${what}; ${this.summary()}`)
    return this.nowMs - beganMs
  }

  /** Runs until the promise settles. @throws its error, or like `until`. */
  async finish<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    const noteEnd = (): void => void (isDone = true)
    work.then(noteEnd, (error: unknown) => (this.record.failed("command", error), noteEnd()))
    await this.until("it is done", () => isDone)
    return work
  }

  /** Runs until the token of the first member has expired. */
  expire(): Promise<void> {
    const endsMs = (this.status(0).expiresAt ?? 0) + CLOCK_ERROR_MS
    return this.runFor(Math.max(endsMs - this.wallMs, 0))
  }

  // -- what the members show --------------------------------------------------------------------

  get members(): readonly SimulatedMember[] {
    return this.world.members
  }

  /** The members that are running. */
  get running(): readonly SimulatedCoordinator[] {
    return this.members.flatMap(({ coordinator }) => coordinator ?? [])
  }

  member(who: Who): SimulatedMember {
    if (typeof who !== "number") return who instanceof Device ? who.member : who
    const member = this.members[who]
    if (member === undefined) throw new RangeError(`there is no m${who}`)
    return member
  }

  device(who: Who): Device {
    const { at } = this.member(who)
    const device = this.devices[at]
    if (device === undefined) throw new RangeError(`m${at} has no application`)
    return device
  }

  /** @throws Error if the member is not running. */
  at(who: Who): SimulatedCoordinator {
    const { at, coordinator } = this.member(who)
    if (coordinator === null) throw new Error(`m${at} does not run`)
    return coordinator
  }

  status(who: Who): ClusterStatus {
    return this.at(who).status()
  }

  /** A member that has this role in the status of the first one. */
  withRole(role: "voter" | "learner"): SimulatedMember {
    const id = this.status(0).members.find((one) => one.role === role)?.id
    return this.member(this.members.findIndex((one) => one.id === id))
  }

  isConnected(who: Who, other: Who): boolean {
    const { id } = this.member(other)
    return this.status(who).members.some((one) => one.connected && one.id === id)
  }

  /** The state of Raft on the member's disk. */
  raft(who: Who): HardState {
    return writtenLog(this.member(who)).hard
  }

  /** The state of the cluster on the member's disk, including everything in its log. */
  state(who: Who): ClusterState {
    return writtenState(this.member(who))
  }

  /** The stage and cause of each running member, such as `connecting no_quorum`. */
  stages(): readonly string[] {
    return this.running.map((one) => stageOf(one.status()))
  }

  /** The token of each running member as `epoch.generation`, or `-` if it has none. */
  heads(): readonly string[] {
    return this.running
      .map((one) => one.token())
      .map((token) => (token === null ? "-" : printVersion(token)))
  }

  all(head: string): boolean {
    const heads = this.heads()
    return heads.length > 0 && heads.every((one) => one === head)
  }

  /** Describes every member, for error messages. */
  summary(): string {
    const describe = ({ at, coordinator }: SimulatedMember): string => {
      const status = coordinator?.status()
      return `m${at} ${status === undefined ? "off" : `${stageOf(status)} ${printVersion(status)}`}`
    }
    return this.members.map(describe).join(", ")
  }

  // -- logins -----------------------------------------------------------------------------------

  settings(): ProviderSettings {
    return providerSettings(this.policy)
  }

  /** Starts the founders, logs in at the first one, and waits until all have the token. */
  async start(): Promise<void> {
    await this.finish(Promise.all(this.members.map((member) => this.#launch(member))))
    await this.until("there is a leader", () =>
      this.running.every((one) => one.status().leader !== null),
    )
    await this.until("the cluster has hardened itself", () => !this.#isHardening())
    await this.login(0)
    await this.until("all have the login", () => this.all("1.1"))
  }

  /** True while founders that all run today's program raise the level and make hybrid keys. */
  #isHardening(): boolean {
    const { absentFounder, members } = this.world
    if (absentFounder !== null || members.length < 2 || members.length > HYBRID_MEMBERS_MAX)
      return false
    if (members.some(({ program }) => program !== TODAY)) return false
    const statuses = this.running.map((one) => one.status())
    return statuses.some((one) => one.hardened !== true || one.withoutHybridKey !== undefined)
  }

  /** Makes a new shared login, with a new grant at the server. */
  login(who: Who, changes?: LoginChanges): Promise<Minted> {
    return this.finish(this.startLogin(who, changes))
  }

  /** Like `login`, but the caller lets the time pass. Without an application, it is an import. */
  async startLogin(who: Who, changes: LoginChanges = {}): Promise<Minted> {
    const {
      targets = this.#options.targets,
      terms = targets && { parameters: [] },
      ...response
    } = changes
    const member = this.member(who)
    const application = this.devices[member.at]?.application
    const { minted, tokens } = this.#authorize(response)
    const login = {
      tokens,
      issuedAtMs: member.wallMs(),
      targets,
      terms,
      isOwn: application && true,
    }
    this.family = minted.family
    this.note(`${nameOf(member)} logs in with ${minted.refreshToken}`)
    const commands = this.#commandsOf(member)
    await commands.configure(this.settings(), null)
    const ended = this.#options.judge?.loginRequested(nameOf(member), tokens.refreshToken ?? "")
    await commands.login(login).finally(ended)
    return minted
  }

  /** Creates a standby login. @returns the grant's number at the server. */
  async logInStandby(device: Device, changes: Partial<TokenResponse> = {}): Promise<number> {
    const { minted, tokens } = this.#authorize(changes)
    const create = (): Promise<void> => device.logInStandby(tokens)
    await this.finish(this.whileCreatingStandby(device, minted.family, create))
    return minted.family
  }

  /** Tells the checkers that this grant becomes the device's standby login. */
  whileCreatingStandby(device: Device, grant: number, create: () => Promise<void>): Promise<void> {
    return this.#checkers.standby.whileCreating(device, grant, create)
  }

  #authorize(changes: Partial<TokenResponse>): { minted: Minted; tokens: TokenResponse } {
    const { subject = null } = this.#options
    const minted = this.world.server.mint(this.nowMs)
    return {
      minted,
      tokens: { ...loginAnswer(minted, this.#lifetimeSeconds), subject, ...changes },
    }
  }

  /** On a device, commands go through the application, as those of its session do. */
  #commandsOf(who: Who): CommandMethods {
    const device = this.devices[this.member(who).at]
    return device === undefined ? this.at(who) : commandMethods(device.application.coordinator)
  }

  // -- new members ------------------------------------------------------------------------------

  /** Admits a new member, which then starts. @returns its index. */
  async admit(by: Who, capability: Capability = "full", name?: string): Promise<number> {
    const member = this.world.arrive()
    this.#house(member)
    const hybridKey = await member.hybridKey()
    const newcomer = { ...member.newcomer, capability, hybridKey, name: name ?? nameOf(member) }
    member.enter(await this.finish(this.#commandsOf(by).admit(newcomer)))
    await this.#launch(member)
    return member.at
  }

  /** Admits a member, and waits until it has the token. */
  async join(by: Who, capability?: Capability): Promise<SimulatedMember> {
    const at = await this.admit(by, capability)
    await this.until("it has the token", () => this.at(at).token() !== null)
    return this.member(at)
  }

  /** Admits a device at the place of its inviter, and gives it a moment to catch up. */
  async invite(by: Who, capability: Capability, name?: string): Promise<Device> {
    const device = this.device(await this.admit(by, capability, name))
    const { place } = this.device(by)
    if (device.place !== place) {
      device.place = place
      this.connect()
    }
    await this.runFor(3_000)
    return device
  }

  #house({ at, id }: SimulatedMember): void {
    const { application, machines, starts } = this.#options
    const machine = machines?.[at] ?? (application && `machine-${at}`)
    if (machine !== undefined) this.world.network.house(id, machine, starts?.[at])
  }

  /** Starts a member for the first time. */
  async #launch(member: SimulatedMember): Promise<void> {
    const { application, clocks } = this.#options
    if (application === undefined) return member.start()
    const {
      adapt = (_, given) => given,
      hasCommitter = false,
      providerOf = () => undefined,
    } = application
    const authorize = (request: LoginRequest): Minted => this.userAuthorizes(device, request)
    const device: Device = new Device({
      adapt,
      hasCommitter,
      providerOf,
      world: this.world,
      member,
      clock: clocks?.[member.at],
      options: this.#options,
      loginRequests: simulatedLoginRequests(this.world, this.#lifetimeSeconds, authorize),
      happened: (...about) => this.#checkers.standby.happened(...about),
    })
    this.devices[member.at] = device
    await device.start()
  }

  /** Call this after a device was switched on or off, or has moved. */
  connect(): void {
    const on = this.devices.filter(({ isUp }) => isUp)
    const isRelayed = on.some(({ place }) => place === EVERYWHERE)
    const places = [...new Set(on.map(({ place }) => place))]
    const groups = isRelayed ? [on] : places.map((one) => on.filter(({ place }) => place === one))
    this.world.network.partition(groups.map((group) => group.map(({ member }) => member.id)))
  }

  // -- callers ----------------------------------------------------------------------------------

  getToken(who: Who, options?: GetTokenOptions): Promise<Token> {
    return this.finish(this.device(who).application.session.getToken(options))
  }

  /** A caller uses the member's token, and wants a newer one. */
  demand(who: Who, force = false): void {
    const token = this.at(who).token()
    if (token === null) throw new Error(`${nameOf(this.member(who))} has no token`)
    this.at(who).used()
    this.at(who).demand({ epoch: token.epoch, generation: token.generation, force })
  }

  /** A caller forces a refresh, if the member runs and has a token. */
  use(who: Who): void {
    const { coordinator } = this.member(who)
    const token = coordinator?.token()
    if (token == null) return
    coordinator?.demand({ epoch: token.epoch, generation: token.generation, force: true })
    this.world.stir()
  }

  /**
   * Forces a refresh, and waits for it.
   *
   * @param help what the user does after a minute.
   */
  async refresh(who: Who, help?: () => Promise<unknown>): Promise<void> {
    const { generation } = this.status(who)
    this.use(who)
    if (help !== undefined) await this.runFor(MINUTE_MS).then(help)
    const isDone = (): boolean => this.status(who).generation > generation
    await this.until(`${nameOf(this.member(who))} has refreshed`, isDone, REFRESHED_MS)
  }

  // -- the user's commands ----------------------------------------------------------------------

  /** Gives the member a command, and waits for the result. */
  async ask<T>(who: Who, act: (coordinator: SimulatedCoordinator) => Promise<T>): Promise<T> {
    return this.finish(act(this.at(who)))
  }

  async takeOver(who: Who): Promise<void> {
    await this.ask(who, (one) => one.takeOver(false))
  }

  async recover(who: Who, newLogin: boolean): Promise<void> {
    await this.ask(who, (one) => one.run("recover", { preview: false, newLogin }))
    await this.until("it goes on", () => this.status(who).quorum)
  }

  /** Removes the member, even if it holds the refresh lock. */
  remove(by: Who, who: Who): Promise<void> {
    const { id } = this.member(who)
    // After a recovery, the cluster knows the member by another ID than the member does.
    const key = publicKeyFromMemberId(id)
    const known = this.status(by).members.find((one) => publicKeyFromMemberId(one.id) === key)
    return this.ask(by, (one) => one.remove(known?.id ?? id, true))
  }

  /** See `WorldOptions.hasAbsentFounder`. A refresh follows, as after every removal. */
  removeAbsentFounder(by: Who): Promise<void> {
    return this.ask(by, (one) => one.remove(firstIdOf(this.world.absentFounder ?? ""), false))
  }

  /** Has the server revoke the login, without a logout. */
  revoke(who: Who): Promise<boolean> {
    return this.ask(who, (one) => one.revoke())
  }
}

function stageOf({ cause, stage }: ClusterStatus): string {
  return cause === null ? stage : `${stage} ${cause}`
}

/** Lets all promises settle, before the simulation jumps to an event that may be hours away. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}
