/**
 * A week of ordinary use. The server rotates refresh tokens and revokes the grant on reuse, and
 * access tokens live an hour. The user repairs nothing, but logs in when the application asks.
 */

import { type Random, seededRandom } from "../../../src/core/base/random.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { World } from "../world/world.ts"
import type { Device } from "./device.ts"
import type { Habit, Use } from "./habits.ts"
import { EVERYWHERE, HOUR_MS, Scenario } from "../scenario/scenario.ts"

export interface WeekOptions {
  readonly habit: Habit
  /** The third device: a laptop for some evenings, or a witness at home or on the internet. */
  readonly third: "laptop" | "home witness" | "public witness" | null
  /** True if the application on a laptop calls `suspend()` and `resume()`. */
  readonly isToldOfSleep: boolean
  /** When the user creates a standby login on a device. */
  readonly standby: "never" | "when asked" | "at joining"
  readonly seed: number
  /** True adds a storage witness, for which each call takes a second. A third laptop opts in. */
  readonly hasStorageWitness?: boolean
}

export interface WeekResult {
  readonly requests: number
  readonly answered: number
  /** The logins after the first one. */
  readonly logins: number
  readonly violations: readonly string[]
}

const MINUTE_MS = 60_000
/** A request counts as answered if it gets a working token within this time. */
const PATIENCE_MS = 5_000
/** An application that is in use asks for a token this often. */
const REQUEST_EVERY_MS = 5 * MINUTE_MS
/** The user looks at the application this long after a request has failed. */
const LOOK_AFTER_MS = 2.5 * MINUTE_MS

type Step = readonly [atMs: number, act: () => Promise<void>]

export async function runWeek(options: WeekOptions): Promise<WeekResult> {
  const { hasStorageWitness = false, seed, third } = options
  const others =
    third === null ? [] : [third === "laptop" ? ("full" as const) : ("witness" as const)]
  const prepare = ({ storage }: World): void => {
    if (storage !== null) storage.wantsVote = ({ at }) => at >= 2
  }
  return new Week(
    await Scenario.withDevices({ invited: ["full", ...others], seed, hasStorageWitness, prepare }),
    options,
  ).run()
}

class Week {
  readonly #household: Scenario
  readonly #options: WeekOptions
  readonly #random: Random
  readonly #violations: string[] = []
  readonly #result = { requests: 0, answered: 0, logins: 0 }
  /**
   * The devices that used their standby login at their last request, although they had a quorum.
   */
  readonly #lagging = new Set<Device>()

  constructor(household: Scenario, options: WeekOptions) {
    this.#household = household
    this.#options = options
    this.#random = seededRandom(options.seed)
  }

  async run(): Promise<WeekResult> {
    const household = this.#household
    const { habit, seed, third } = this.#options
    if (third === "public witness") this.#device(2).place = EVERYWHERE
    if (this.#options.standby === "at joining")
      for (const device of household.devices) await this.#logIn(device)
    // The week begins with all devices on. The order in which they close decides who votes.
    const closing = habit.hasServer ? [1] : seed % 2 === 1 ? [0, 1] : [1, 0]
    for (const at of third === "laptop" ? [2, ...closing] : closing) {
      await this.#close(at)
      await household.runFor(30_000)
    }
    const startMs = household.nowMs
    const steps = [0, 1, 2, 3, 4, 5, 6].flatMap((day) => this.#day(day))
    for (const [atMs, act] of steps.toSorted(([a], [b]) => a - b)) {
      await household.runFor(Math.max(startMs + atMs - household.nowMs, 0))
      await act()
    }
    const { revoked, sentTwice } = household.world.server.counts
    const violations = [...household.violations, ...this.#violations]
    if (sentTwice > 0) violations.push(`${sentTwice} refresh tokens were sent twice`)
    if (revoked > 0) violations.push(`${revoked} grants were revoked`)
    return { ...this.#result, violations }
  }

  #day(day: number): readonly Step[] {
    const { habit, third } = this.#options
    const atMs = (hour: number): number => (day * 24 + hour) * HOUR_MS
    const evening: readonly Use[] = third === "laptop" && day % 2 === 1 ? [[2, 20, 21.5]] : []
    const steps: Step[] = []
    for (const [at, from, to, place = "home"] of [
      ...habit.day(this.#random, day < 5),
      ...evening,
    ]) {
      const [fromMs, toMs] = [atMs(from + this.#random() / 2), atMs(to + this.#random() / 2)]
      steps.push([fromMs, () => this.#open(at, place)], [toMs, () => this.#close(at)])
      for (let ms = fromMs + 30_000; ms < toMs; ms += REQUEST_EVERY_MS)
        steps.push([ms, () => this.#request(at)], [ms + LOOK_AFTER_MS, () => this.#look(at)])
    }
    if (!habit.hasServer) return steps
    for (let hour = 0.1; hour < 24; hour += 0.25) steps.push([atMs(hour), () => this.#request(0)])
    if (day === 2) {
      const restartMs = atMs(24 * this.#random())
      steps.push(
        [restartMs, () => this.#close(0)],
        [restartMs + MINUTE_MS, () => this.#open(0, "home")],
      )
    }
    return steps
  }

  #device(at: number): Device {
    const device = this.#household.devices[at]
    if (device === undefined) throw new RangeError(`there is no device ${at}`)
    return device
  }

  /** The desktop is shut down. A laptop sleeps. */
  async #close(at: number): Promise<void> {
    const [household, device] = [this.#household, this.#device(at)]
    if (!device.isOn) return
    this.#lagging.delete(device)
    if (at === 0) await household.finish(device.shutDown())
    else {
      if (this.#options.isToldOfSleep)
        await household.finish(device.application.coordinator.suspend())
      device.sleep()
    }
    household.connect()
  }

  async #open(at: number, place: string): Promise<void> {
    const [household, device] = [this.#household, this.#device(at)]
    if (device.isOn) return
    device.place = place
    if (at === 0) await household.finish(device.start())
    else device.wake()
    household.connect()
    if (at !== 0 && this.#options.isToldOfSleep) device.application.coordinator.resume()
  }

  async #request(at: number): Promise<void> {
    const [household, device] = [this.#household, this.#device(at)]
    if (!device.isOn) return
    this.#result.requests += 1
    const token = await household.getToken(device, { timeoutMs: PATIENCE_MS }).catch(() => null)
    if (token !== null && household.world.server.counts.revoked === 0) this.#result.answered += 1
    const { quorum, standby } = device.status()
    if (!quorum || standby !== "active") return void this.#lagging.delete(device)
    if (this.#lagging.has(device))
      this.#violations.push(`device ${at} doesn't return to the shared login`)
    this.#lagging.add(device)
  }

  async #look(at: number): Promise<void> {
    const device = this.#device(at)
    if (!device.isOn || this.#options.standby === "never") return
    if (describeStage(device.status()).button !== "standby-login") return
    await this.#logIn(device)
  }

  async #logIn(device: Device): Promise<void> {
    this.#result.logins += 1
    await this.#household.logInStandby(device)
  }
}
