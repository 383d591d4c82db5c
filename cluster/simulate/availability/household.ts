/** The devices of one user in a simulated world: logged in, and joined by invitation. */

import { standbyHooks } from "../../../src/session/standby/member-hooks.ts"
import { seededRandom } from "../../../src/core/base/random.ts"
import type { ReplayPolicy, TokenResponse } from "../../../src/core/oauth/types.ts"
import type { Fallback } from "../../../src/core/refresh/planner/may-send.ts"
import type { Capability } from "../../../src/core/refresh/types.ts"
import type { GetTokenOptions, Token } from "../../../src/session/types.ts"
import { Clusters } from "../story/clusters.ts"
import { nameOf } from "../story/hearing.ts"
import type { Judge } from "../story/judge.ts"
import { loginAnswer, providerSettings } from "../story/login.ts"
import type { Observer } from "../story/tally.ts"
import { IGNORE_ALL, watchWithBoth, type WorldWatch } from "../world/watch.ts"
import { simulatedWorld, type World } from "../world/world.ts"
import { Device, type DeviceOptions } from "./device.ts"
import { StandbyInvariants } from "./invariants.ts"
import { type LoginRequest, type Minted, simulatedLoginRequests } from "./login-requests.ts"

export const HOUR_MS = 3_600_000
/** A device in this place reaches all others, and relays between them. */
export const EVERYWHERE = "everywhere"

export interface HouseholdOptions {
  /** The devices that the first one invites. */
  readonly invited: readonly Capability[]
  /** @defaultValue 1 */
  readonly seed?: number
  /** @defaultValue "proof" */
  readonly fallback?: Fallback
  /** @defaultValue strict */
  readonly policy?: ReplayPolicy
  /** The account, as ID tokens name it. @defaultValue "ada" */
  readonly subject?: string | null
  /** True if each device has the URL of a storage witness. @defaultValue false */
  readonly hasStorageWitness?: boolean
  /** True if an application that ends during a refresh leaves a committer. @defaultValue false */
  readonly hasCommitter?: boolean
  /** Changes the options of a device's member at each start. */
  readonly adapt?: DeviceOptions["adapt"]
  /** Returns the provider of an application that starts. @defaultValue it names none */
  readonly providerOf?: DeviceOptions["providerOf"]
  /** Called before the first device starts. */
  readonly prepare?: (world: World) => void
  /** With this, the invariants of every cluster are checked too. @defaultValue null */
  readonly observer?: Observer | null
  /** It is told of each `logIn`. @defaultValue null */
  readonly judge?: Judge | null
  /** Gets the events of the world. @defaultValue nothing does */
  readonly watch?: WorldWatch
}

export class Household {
  readonly world: World
  readonly devices: Device[] = []
  readonly invariants: StandbyInvariants = new StandbyInvariants(() => this.world)
  readonly clusters: Clusters | null
  /** Returns the tokens of a login that a session has asked the user for. */
  userAuthorizes: (device: Device, request: LoginRequest) => Minted = () =>
    this.world.server.mint(this.nowMs)
  readonly #options: Required<HouseholdOptions>

  private constructor(options: HouseholdOptions) {
    this.#options = {
      seed: 1,
      fallback: "proof",
      policy: { type: "strict" },
      subject: "ada",
      hasStorageWitness: false,
      hasCommitter: false,
      adapt: (_, given) => given,
      providerOf: () => undefined,
      prepare: () => {},
      observer: null,
      judge: null,
      watch: IGNORE_ALL,
      ...options,
    }
    const { fallback, hasStorageWitness, observer, policy, seed, watch } = this.#options
    const rules = { policy, fallback, lastResort: "resend" } as const
    this.clusters = observer && new Clusters(rules, observer, () => this.world)
    this.world = simulatedWorld({
      random: seededRandom(seed),
      voters: 1,
      ...rules,
      lifetimeSeconds: HOUR_MS / 1_000,
      idleLimitMs: 30 * 24 * HOUR_MS,
      courierSurvives: true,
      real: false,
      hasStorageWitness,
      standbyHooks: ({ at }) => this.devices[at] && standbyHooks(this.devices[at].store),
      watch: watchWithBoth(this.clusters ? watchWithBoth(this.clusters.watch, watch) : watch, {
        ...IGNORE_ALL,
        leaves: (sending) => this.invariants.requestLeft(sending),
        started: (member) => {
          const device = this.devices.find((one) => one.member === member)
          if (device === undefined) return
          this.invariants.restarted(device)
          device.memberRestarted()
        },
      }),
    })
  }

  static async loggedIn(options: HouseholdOptions): Promise<Household> {
    const household = new Household(options)
    const { world } = household
    options.prepare?.(world)
    const first = await household.#add()
    await household.logIn(first)
    for (const capability of options.invited) await household.invite(first, capability)
    await household.runFor(60_000)
    return household
  }

  /** Adds a device, at the place of its inviter. */
  async invite(inviter: Device, capability: Capability, name?: string): Promise<Device> {
    const member = this.world.arrive()
    const newcomer = { ...member.newcomer, capability, ...(name !== undefined && { name }) }
    member.enter(await this.finish(inviter.application.shared.run("admit", { newcomer })))
    const device = await this.#add()
    if (device.place !== inviter.place) {
      device.place = inviter.place
      this.connect()
    }
    await this.runFor(3_000)
    return device
  }

  async #add(): Promise<Device> {
    const { world } = this
    const member = world.members[this.devices.length]
    if (member === undefined) throw new RangeError("there is no profile for another device")
    world.network.house(member.id, `machine-${member.at}`)
    const happened = this.invariants.happened.bind(this.invariants)
    const authorize = (request: LoginRequest): Minted => this.userAuthorizes(device, request)
    const loginRequests = simulatedLoginRequests(world, HOUR_MS / 1_000, authorize)
    const { adapt, hasCommitter, providerOf } = this.#options
    const device: Device = new Device({
      adapt,
      hasCommitter,
      providerOf,
      world,
      member,
      options: { fallback: this.#options.fallback },
      loginRequests,
      happened,
    })
    this.devices.push(device)
    await this.finish(device.start())
    return device
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs
  }

  /** Makes a new shared login. @returns the grant's number at the server. */
  async logIn(device: Device, changes: Partial<TokenResponse> = {}): Promise<number> {
    const { clock, coordinator } = device.application
    const { family, tokens } = this.#authorize(changes)
    const settings = providerSettings(this.#options.policy)
    await this.finish(coordinator.run("configure", { settings, clientSecret: null }))
    const login = { tokens, issuedAtMs: clock.wallMs(), isOwn: true }
    const ended = this.#options.judge?.loginRequested(
      nameOf(device.member),
      tokens.refreshToken ?? "",
    )
    await this.finish(coordinator.run("login", { login })).finally(ended)
    return family
  }

  /** Creates a standby login. @returns the grant's number at the server. */
  async logInStandby(device: Device, changes: Partial<TokenResponse> = {}): Promise<number> {
    const { family, tokens } = this.#authorize(changes)
    await this.finish(
      this.invariants.whileCreating(device, family, () => device.logInStandby(tokens)),
    )
    return family
  }

  #authorize(changes: Partial<TokenResponse>): { family: number; tokens: TokenResponse } {
    const minted = this.world.server.mint(this.nowMs)
    const { subject } = this.#options
    return {
      family: minted.family,
      tokens: { ...loginAnswer(minted, HOUR_MS / 1_000), subject, ...changes },
    }
  }

  getToken(device: Device, options?: GetTokenOptions): Promise<Token> {
    return this.finish(device.application.session.getToken(options))
  }

  /** Call this after a device was switched on or off, or has moved. */
  connect(): void {
    const on = this.devices.filter(({ isUp }) => isUp)
    const isRelayed = on.some(({ place }) => place === EVERYWHERE)
    const places = [...new Set(on.map(({ place }) => place))]
    const groups = isRelayed ? [on] : places.map((one) => on.filter(({ place }) => place === one))
    this.world.network.partition(groups.map((group) => group.map(({ member }) => member.id)))
  }

  async runFor(ms: number): Promise<void> {
    const { world } = this
    const endMs = this.nowMs + ms
    await settled()
    while ((world.scheduler.nextAtMs() ?? Infinity) <= endMs) await world.step()
    await world.runUntil(endMs)
  }

  /** Runs the simulation until the condition holds, or until the simulated time is `endMs`. */
  async runUntil(holds: () => boolean, endMs: number): Promise<void> {
    const { world } = this
    for (
      await settled();
      !holds() && (world.scheduler.nextAtMs() ?? Infinity) <= endMs;
      await settled()
    )
      await world.step()
  }

  /** Runs the simulation until the work is done. */
  async finish<T>(work: Promise<T>): Promise<T> {
    const progress = { isDone: false }
    const noteEnd = (): void => void (progress.isDone = true)
    work.then(noteEnd, noteEnd)
    for (await settled(); !progress.isDone; await settled())
      if (!(await this.world.step())) throw new Error("the work waits for nothing")
    return work
  }
}

/** Lets all promises settle, before the simulation jumps to an event that may be hours away. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}
