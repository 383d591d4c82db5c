/**
 * A small world for one day of a user with one to three devices: a login, devices that join, and
 * applications that use the token. The day ends with an error as soon as an invariant is broken.
 */

import { randomBetween, type Random } from "../../../src/core/base/random.ts"
import type { TokenTarget } from "../../../src/core/oauth/targets.ts"
import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import type { Capability } from "../../../src/core/refresh/types.ts"
import type { SimulatedCoordinator } from "../world/coordinator.ts"
import { pick } from "../world/pick.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { simulatedWorld, type World, type WorldOptions } from "../world/world.ts"
import { followAdvice } from "./advice.ts"
import { loginAnswer, providerSettings } from "./login.ts"
import { StoryRecord } from "./record.ts"
import { type Observer, observerWith } from "./tally.ts"

const POLICIES: readonly ReplayPolicy[] = [
  { type: "strict" },
  { type: "strict" },
  { type: "confirm" },
  { type: "reject" },
  { type: "grace", windowSeconds: 30, answers: "new" },
]
export const MINUTE_MS: number = 60_000
/** A device that can't reach another one tries again after a minute at most. */
export const FOUND_MS: number = 3 * MINUTE_MS
/** A refresh may have to wait for an earlier request (150 s) and for a pause. */
export const REFRESHED_MS: number = 10 * MINUTE_MS
const SETTLED_MS = 5_000

/** The options of the world replace what the day would draw, and the last resort `ask`. */
export interface DayOptions extends Partial<
  Pick<
    WorldOptions,
    | "clocks"
    | "courierSurvives"
    | "fallback"
    | "lastResort"
    | "lifetimeSeconds"
    | "policy"
    | "programs"
  >
> {
  readonly observer?: Observer | undefined
  /** The account of the logins. @defaultValue they name none */
  readonly subject?: string
  /** The APIs that the logins name besides the first. @defaultValue none */
  readonly targets?: readonly TokenTarget[]
}

export class Day {
  readonly random: Random
  readonly world: World
  readonly record: StoryRecord
  readonly policy: ReplayPolicy
  readonly #options: DayOptions
  readonly #lifetimeSeconds: number
  readonly #note: (line: string) => void
  /** The number of the newest login at the server. */
  family = 0

  constructor(random: Random, options: DayOptions = {}) {
    const { clocks, fallback = "proof", lastResort = "ask", observer = observerWith() } = options
    this.random = random
    this.#options = options
    this.policy = options.policy ?? pick(random, POLICIES)
    this.#lifetimeSeconds = options.lifetimeSeconds ?? pick(random, [120, 600, 3_600])
    this.#note = (line) =>
      observer.note(`${(this.world.scheduler.nowMs / 1_000).toFixed(3)} ${line}`)
    const rules = { policy: this.policy, lastResort, fallback }
    this.record = new StoryRecord(rules, { ...observer, note: this.#note })
    this.world = simulatedWorld({
      ...rules,
      random,
      voters: 1,
      lifetimeSeconds: this.#lifetimeSeconds,
      courierSurvives: options.courierSurvives ?? random() < 0.5,
      real: false,
      clocks,
      programs: options.programs,
      watch: this.record,
    })
    this.record.world = this.world
  }

  /** The first device logs in and admits this many others. */
  async begin(others: number): Promise<void> {
    const [first] = this.world.members
    if (first === undefined) return
    first.start()
    await this.until("it decides", () => this.at(first).status().leader !== null)
    await this.login(first)
    for (let count = 0; count < others; count += 1) await this.admit(first)
    if (this.random() < 0.5) this.use(first)
    await this.run(randomBetween(this.random, REFRESHED_MS, 2 * REFRESHED_MS))
  }

  at(member: SimulatedMember): SimulatedCoordinator {
    if (member.coordinator === null) throw new Error(`m${member.at} does not run`)
    return member.coordinator
  }

  member(at: number): SimulatedMember {
    const member = this.world.members[at]
    if (member === undefined) throw new RangeError(`there is no m${at}`)
    return member
  }

  withRole(role: "voter" | "learner"): SimulatedMember {
    const { members } = this.at(this.member(0)).status()
    const id = members.find((one) => one.role === role)?.id
    return this.member(this.world.members.findIndex((one) => one.id === id))
  }

  isConnected(member: SimulatedMember, other: SimulatedMember): boolean {
    const { members } = this.at(member).status()
    return members.some(({ connected, id }) => connected && id === other.id)
  }

  epochOf(member: SimulatedMember): number {
    return this.at(member).status().epoch
  }

  async admit(by: SimulatedMember, capability: Capability = "full"): Promise<SimulatedMember> {
    const newcomer = this.world.arrive()
    await this.ask(by, async (one) => {
      const hybridKey = one.status().hardened === true ? await newcomer.hybridKey() : undefined
      newcomer.enter(await one.admit({ ...newcomer.newcomer, capability, hybridKey }))
    })
    newcomer.start()
    await this.until("it has the token", () => this.at(newcomer).token() !== null)
    return newcomer
  }

  login(member: SimulatedMember): Promise<void> {
    return this.ask(member, () => this.#logIn(member))
  }

  async #logIn(member: SimulatedMember): Promise<void> {
    const { subject = null, targets } = this.#options
    const minted = this.world.server.mint()
    this.family = minted.family
    this.#note(`m${member.at} logs in with ${minted.refreshToken}`)
    const tokens = { ...loginAnswer(minted, this.#lifetimeSeconds), subject }
    const refreshParameters = targets && { targets, terms: { parameters: [] } }
    const coordinator = this.at(member)
    await coordinator.configure(providerSettings(this.policy), null)
    await coordinator.login({ tokens, issuedAtMs: member.wallMs(), ...refreshParameters })
  }

  takeOver(member: SimulatedMember): Promise<void> {
    return this.ask(member, (one) => one.takeOver(false))
  }

  async recover(member: SimulatedMember, newLogin: boolean): Promise<void> {
    await this.ask(member, (one) => one.run("recover", { preview: false, newLogin }))
    await this.until("it goes on", () => this.at(member).status().quorum)
  }

  /** Removes the device, even if it holds the refresh lock. */
  remove(by: SimulatedMember, device: SimulatedMember): Promise<void> {
    // After a recovery, the cluster knows the device by another ID than the device does.
    const { members } = this.at(by).status()
    const id =
      members.find((one) => publicKeyFromMemberId(one.id) === publicKeyFromMemberId(device.id))
        ?.id ?? device.id
    return this.ask(by, (one) => one.remove(id, true))
  }

  /** Has the server revoke the login, without a logout. */
  revoke(member: SimulatedMember): Promise<void> {
    this.record.pairs.disowns(this.family)
    return this.ask(member, (one) => one.revoke())
  }

  /** @param help what the user does if the member is still waiting after a minute. */
  async refresh(member: SimulatedMember, help?: () => Promise<void>): Promise<void> {
    const { generation } = this.at(member).status()
    this.use(member)
    if (help !== undefined) await this.run(MINUTE_MS).then(help)
    const isDone = (): boolean => this.at(member).status().generation > generation
    await this.until(`m${member.at} has refreshed`, isDone, REFRESHED_MS)
  }

  /** An application asks for a newer token. */
  use(member: SimulatedMember): void {
    const { coordinator } = member
    const token = coordinator?.token()
    if (token == null) return
    const { epoch, generation } = token
    // Only events start work in the simulated world, so this has to be one.
    this.world.ask(async () => coordinator?.demand({ epoch, generation, force: true }))
  }

  /** Applications on all devices use their tokens, and ask for a new one when it has ended. */
  async live(ms: number): Promise<void> {
    const endMs = this.world.scheduler.nowMs + ms
    while (this.world.scheduler.nowMs < endMs) {
      for (const member of this.world.members) this.#call(member)
      await this.run(Math.min(SETTLED_MS, endMs - this.world.scheduler.nowMs))
    }
  }

  #call(member: SimulatedMember): void {
    const { coordinator } = member
    const token = coordinator?.token()
    if (coordinator === null || token == null) return
    const { endsAtUptimeMs, epoch, generation } = token
    const hasEnded = endsAtUptimeMs <= member.uptimeMs()
    this.world.ask(async () => {
      coordinator.used()
      if (hasEnded) coordinator.demand({ epoch, force: false, generation })
    })
  }

  /** The right time, in ms since 1970. */
  get wallMs(): number {
    return WORLD_EPOCH_MS + this.world.scheduler.nowMs
  }

  /** Carries out a command of the user, and waits for the result. */
  async ask(
    member: SimulatedMember,
    act: (coordinator: SimulatedCoordinator) => Promise<unknown>,
  ): Promise<void> {
    let outcome: "done" | Error | null = null
    this.world.ask(async () => {
      try {
        await act(this.at(member))
        outcome = "done"
      } catch (error) {
        this.record.failed("command", error)
        outcome = error instanceof Error ? error : new Error(String(error))
      }
    })
    await this.until("the command is done", () => outcome !== null)
    const ended = outcome as "done" | Error | null
    if (ended instanceof Error) throw ended
  }

  /** @throws Error if an invariant is broken. */
  async run(ms: number): Promise<void> {
    const { violations } = this.record
    await this.world.runUntil(this.world.scheduler.nowMs + ms, () => violations.length > 0)
    if (ms >= SETTLED_MS) this.record.nextSteps.check()
    if (violations.length > 0) throw new Error(violations.join("; "))
  }

  async until(
    what: string,
    holds: () => boolean,
    withinMs: number = MINUTE_MS,
    everyMs = 100,
  ): Promise<void> {
    const endMs = this.world.scheduler.nowMs + withinMs
    while (!holds()) {
      if (this.world.scheduler.nowMs >= endMs)
        throw new Error(`not in time: ${what}; ${this.stages()}`)
      await this.run(everyMs)
    }
  }

  /**
   * Starts all devices. Within a few minutes they must have the same token and be able to refresh
   * it, and the server must not have ended their login.
   */
  async endsWell(devices: readonly SimulatedMember[]): Promise<void> {
    for (const device of devices) device.start()
    const tokens = (): ReadonlySet<string> =>
      new Set(devices.map(({ coordinator }) => coordinator?.token()?.accessToken ?? "none"))
    const agree = (): boolean => tokens().size === 1 && !tokens().has("none")
    await this.until("all have one token", agree, FOUND_MS)
    await this.run(SETTLED_MS)
    const before = tokens()
    const isRenewed = (): boolean => agree() && ![...tokens()].some((token) => before.has(token))
    const endMs = this.world.scheduler.nowMs + REFRESHED_MS
    while (!isRenewed() && this.world.scheduler.nowMs < endMs) {
      this.use(pick(this.random, devices))
      await this.run(SETTLED_MS)
    }
    if (!isRenewed()) throw new Error(`no new token; ${this.stages()}`)
    this.mustHaveLogin()
    this.record.pairs.checkAllKept()
    await this.run(0)
  }

  /** The devices need the user, who does what their status says. */
  async endsByAdvice(devices: readonly SimulatedMember[]): Promise<void> {
    const { record, world } = this
    const login = (member: SimulatedMember): void =>
      world.ask(() => this.#logIn(member).catch((error) => record.failed("login", error)))
    const wrong = await followAdvice({ world, record, devices, login, note: this.#note })
    await this.run(0)
    if (wrong !== null) throw new Error(wrong)
  }

  mustHaveLogin(): void {
    if (this.world.server.isRevoked(this.family)) throw new Error("the login was ended")
  }

  /** The stage of each device, for messages. */
  stages(): string {
    return this.world.members
      .map(({ at, coordinator }) => {
        const { cause, epoch, generation, stage } = coordinator?.status() ?? {}
        return `m${at} ${stage} (${cause}) ${epoch}.${generation}`
      })
      .join(", ")
  }
}
