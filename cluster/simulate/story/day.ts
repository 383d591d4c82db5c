/**
 * A small world for one day of a user with one to three devices: a login, devices that join, and
 * applications that use the token.
 */

import { between, type Random } from "../../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import type { SimulatedCoordinator } from "../world/coordinator.ts"
import { pick } from "../world/pick.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { simulatedWorld, type World, type WorldOptions } from "../world/world.ts"
import { loginAnswer, providerSettings } from "./login.ts"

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

export class Day {
  readonly random: Random
  readonly world: World
  readonly policy: ReplayPolicy
  readonly #lifetimeSeconds: number
  #family = 0

  /** @param options replace what the day would draw, and the last resort `ask`. */
  constructor(
    random: Random,
    options: Partial<
      Pick<WorldOptions, "clocks" | "fallback" | "lastResort" | "lifetimeSeconds" | "policy">
    > = {},
  ) {
    this.random = random
    this.policy = options.policy ?? pick(random, POLICIES)
    this.#lifetimeSeconds = options.lifetimeSeconds ?? pick(random, [120, 600, 3_600])
    this.world = simulatedWorld({
      random,
      voters: 1,
      learners: 0,
      policy: this.policy,
      lifetimeSeconds: this.#lifetimeSeconds,
      courierSurvives: random() < 0.5,
      lastResort: options.lastResort ?? "ask",
      real: false,
      clocks: options.clocks,
      fallback: options.fallback,
    })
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
    await this.run(between(this.random, REFRESHED_MS, 2 * REFRESHED_MS))
  }

  at(member: SimulatedMember): SimulatedCoordinator {
    if (member.coordinator === null) throw new Error(`m${member.at} does not run`)
    return member.coordinator
  }

  epochOf(member: SimulatedMember): number {
    return this.at(member).status().epoch
  }

  async admit(by: SimulatedMember): Promise<SimulatedMember> {
    const newcomer = this.world.arrive()
    await this.ask(by, async (one) => newcomer.enter(await one.admit(newcomer.newcomer)))
    newcomer.start()
    await this.until("it has the token", () => this.at(newcomer).token() !== null)
    return newcomer
  }

  async login(member: SimulatedMember): Promise<void> {
    const minted = this.world.server.mint()
    this.#family = minted.family
    const settings = providerSettings(this.policy)
    const tokens = loginAnswer(minted, this.#lifetimeSeconds)
    await this.ask(member, async (one) => {
      await one.configure(settings, null)
      await one.login({ tokens, issuedAtMs: member.wallMs() })
    })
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
      for (const { coordinator } of this.world.members) this.#call(coordinator)
      await this.run(Math.min(SETTLED_MS, endMs - this.world.scheduler.nowMs))
    }
  }

  #call(coordinator: SimulatedCoordinator | null): void {
    const token = coordinator?.token()
    if (coordinator === null || token == null) return
    const { epoch, expiresAtMs, generation } = token
    const hasEnded = expiresAtMs <= this.wallMs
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
        outcome = error instanceof Error ? error : new Error(String(error))
      }
    })
    await this.until("the command is done", () => outcome !== null)
    const ended = outcome as "done" | Error | null
    if (ended instanceof Error) throw ended
  }

  run(ms: number): Promise<void> {
    return this.world.runUntil(this.world.scheduler.nowMs + ms)
  }

  async until(what: string, holds: () => boolean, withinMs: number = MINUTE_MS): Promise<void> {
    const endMs = this.world.scheduler.nowMs + withinMs
    while (!holds()) {
      if (this.world.scheduler.nowMs >= endMs)
        throw new Error(`not in time: ${what}; ${this.stages()}`)
      await this.run(100)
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
  }

  mustHaveLogin(): void {
    if (this.world.server.isRevoked(this.#family)) throw new Error("the login was ended")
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
