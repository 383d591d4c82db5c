/**
 * Random partitions, sleep, power failures, expiries, logins and logouts, on devices that may have
 * a standby login. A device must get a token, or show a button after which it gets one.
 */

import { type Random, seededRandom } from "../../../src/core/base/random.ts"
import type { ClusterStatus } from "../../../src/core/ports/coordinator.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { Capability } from "../../../src/core/refresh/types.ts"
import { type Observer, observerWith } from "../story/tally.ts"
import { pick } from "../world/pick.ts"
import { refreshTokenOf } from "../world/server.ts"
import type { Device } from "./device.ts"
import { HOUR_MS, Scenario } from "../scenario/scenario.ts"

const STEPS = 20
const INVITED: readonly (readonly Capability[])[] = [
  ["full"],
  ["full", "full"],
  ["full", "witness"],
]
/** A standby login that can be refreshed gives a token within this time. */
const FALLBACK_MS = 10_000
/** Longer than the wait for a lost lock holder, after which the user is asked to log in. */
const ASKED_MS = 15 * 60_000
const LOOK_MS = 130_000

/** @returns what went wrong, with the steps that led to it, or null if nothing did. */
export async function liveStandbyFaults(
  seed: number,
  observer: Observer = observerWith(),
): Promise<string | null> {
  const random = seededRandom(seed)
  const invited = pick(random, INVITED)
  const story = new StandbyStory(await Scenario.withDevices({ invited, seed, observer }), random)
  try {
    await story.run()
    return null
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error)
    return `standby logins with ${invited.join(", ")}: ${what}, after ${story.steps.join("; ")}`
  }
}

class StandbyStory {
  readonly steps: string[] = []
  readonly #home: Scenario
  readonly #random: Random
  /** True if power may fail during a request. That may cost the login whose response is lost. */
  readonly #losesResponses: boolean
  /** The devices that lost power during a request, once for each time. */
  readonly #interrupted: Device[] = []
  /** The standby logins that existed at a logout. */
  readonly #loggedOut = new Set<string>()
  #hasExpired = false

  readonly #acts: Readonly<Record<string, (device: Device) => unknown>> = {
    "needs a token": (device) => this.#needToken(device, false),
    "has its token rejected": (device) => this.#needToken(device, true),
    "comes home": (device) => (device.place = "home"),
    moves: (device) => (device.place = pick(this.#random, ["home", "away"])),
    sleeps: (device) => device.sleep(),
    "loses power": (device) => this.#losePower(device),
    "shuts down": (device) => this.#home.finish(device.shutDown()),
    "may get a new login": (device) => this.#logInAgain(device),
    "may lose the shared login": (device) => this.#expireSharedLogin(device),
  }

  constructor(home: Scenario, random: Random) {
    this.#home = home
    this.#random = random
    this.#losesResponses = random() < 0.3
  }

  /** @throws Error if a rule is broken. */
  async run(): Promise<void> {
    const [home, random] = [this.#home, this.#random]
    for (const device of home.devices)
      if (isFull(device) && random() < 0.6) await home.logInStandby(device)
    for (let step = 0; step < STEPS; step += 1) {
      const device = pick(random, home.devices)
      const [name, act] = pick(random, Object.entries(this.#acts))
      await this.#switchOn(device)
      await home.runFor(pick(random, [0, 500, 10_000]))
      while (isSending(device)) await home.runFor(100)
      this.steps.push(`${Math.round(home.nowMs / 1_000)} s: m${device.member.at} ${name}`)
      await act(device)
      home.connect()
      await home.runFor(pick(random, [20_000, 60_000, HOUR_MS / 2, HOUR_MS]))
      this.#checkRules()
    }
    await this.#reunite()
  }

  async #switchOn(device: Device): Promise<void> {
    if (device.member.asleep) device.wake()
    else if (!device.isOn) await this.#home.finish(device.start())
    this.#home.connect()
  }

  async #losePower(device: Device): Promise<void> {
    if (this.#losesResponses && isFull(device)) {
      const { coordinator } = device.application
      const { epoch, generation } = coordinator.status()
      coordinator.demand({ epoch, generation, force: true })
      for (let ms = 0; ms < 5_000 && !isSending(device); ms += 20) await this.#home.runFor(20)
      if (isSending(device)) this.#interrupted.push(device)
    }
    device.losePower()
  }

  async #logInAgain(device: Device): Promise<void> {
    if (!isFull(device)) return
    const home = this.#home
    const kind = pick(this.#random, ["standby", "shared", "after a logout"] as const)
    // Only a demand wakes an idle cluster, so that the status shows whether there is a quorum.
    await this.#needToken(device, true)
    const isLoggedOut = device.application.shared.token() === null
    if (kind === "standby" && !isLoggedOut) {
      await home.logInStandby(device)
      return
    }
    if (!device.status().quorum) return kind === "shared" ? undefined : this.#logInAlone(device)
    this.steps.push(`a new login, ${kind}`)
    if (kind === "after a logout") await this.#logOut(device)
    await home.login(device)
  }

  /** Another device may log in before it hears of this logout, and then keeps its standby login. */
  async #logInAlone(device: Device): Promise<void> {
    const home = this.#home
    const id = standbyIdOf(device)
    if (id !== null) this.#loggedOut.add(id)
    this.steps.push("a logout without a quorum")
    await home.finish(device.application.coordinator.run("logout", {}))
    await this.#needToken(device, false)
  }

  async #expireSharedLogin(device: Device): Promise<void> {
    const { server } = this.#home.world
    const token = device.application.shared.token()
    const grant = token && server.familyOf(refreshTokenOf(token.accessToken))
    if (grant === null || this.#random() < 0.5) return
    this.steps.push("the shared login expires")
    this.#hasExpired = true
    server.revoke(grant)
    await this.#needToken(device, true)
  }

  async #logOut(device: Device): Promise<void> {
    for (const id of this.#home.devices.map(standbyIdOf)) if (id !== null) this.#loggedOut.add(id)
    await this.#home.finish(device.application.coordinator.run("logout", {}))
  }

  /** A lost response excuses a device only if it was its own, or no absent member is awaited. */
  #mustFallBack(device: Device): boolean {
    if (!["ready", "active"].includes(device.status().standby ?? "")) return false
    if (this.#interrupted.length === 0) return true
    if (this.#interrupted.includes(device)) return false
    const { suspects } = device.application.shared.status()
    return this.#interrupted.some(({ isOn, member }) => !isOn && suspects.includes(member.id))
  }

  async #needToken(device: Device, isRejected: boolean): Promise<void> {
    if (!isFull(device)) return
    const home = this.#home
    const rejected = isRejected ? device.application.coordinator.token()?.accessToken : undefined
    const getsToken = (timeoutMs: number): Promise<boolean> =>
      home.getToken(device, { rejected, timeoutMs }).then(
        () => true,
        () => false,
      )
    const fail = (what: string): never => {
      const { cause, stage, standby } = device.status()
      throw new Error(`m${device.member.at} ${what} (${stage}, ${cause}, standby ${standby})`)
    }
    if (await getsToken(FALLBACK_MS)) return
    if (this.#mustFallBack(device)) fail("gets no token from its standby login")
    for (const endMs = home.nowMs + HOUR_MS + ASKED_MS; home.nowMs < endMs;) {
      if (await getsToken(LOOK_MS)) return
      const button = buttonOf(device.status())
      if (button === undefined) {
        await home.runFor(1_000)
        continue
      }
      this.steps.push(`the user presses ${button}`)
      await (button === "standby-login" ? home.logInStandby(device) : home.login(device))
      if (await getsToken(FALLBACK_MS)) return
      fail(`gets no token after ${button}`)
    }
    fail("gets neither a token nor a button")
  }

  /** When all devices are together again, they all use the shared login. */
  async #reunite(): Promise<void> {
    const home = this.#home
    this.steps.push("all come home")
    for (const device of home.devices) device.place = "home"
    for (const device of home.devices) await this.#switchOn(device)
    await home.runFor(120_000)
    // A standby login keeps serving, so the user may not have followed the request for a login.
    for (const device of home.devices.filter(isFull)) {
      await this.#needToken(device, true)
      await home.runFor(30_000)
      if (device.status().stage === "relogin") await home.login(device)
      await home.runFor(30_000)
    }
    for (const device of home.devices) {
      await this.#needToken(device, true)
      await home.runFor(30_000)
    }
    this.#checkRules()
    const lagging = home.devices.find((device) => device.status().standby === "active")
    if (lagging !== undefined && this.#interrupted.length === 0)
      throw new Error(`m${lagging.member.at} doesn't return to the shared login`)
    const keeper = home.devices.find((device) => this.#loggedOut.has(standbyIdOf(device) ?? ""))
    if (keeper !== undefined)
      throw new Error(`m${keeper.member.at} keeps its standby login after a logout`)
  }

  #checkRules(): void {
    const { devices, violations, world } = this.#home
    if (violations.length > 0) throw new Error(violations[0])
    const { revoked, sentTwice } = world.server.counts
    if (Math.max(revoked, sentTwice) > this.#interrupted.length)
      throw new Error(`${sentTwice} tokens were sent twice, and ${revoked} grants revoked`)
    // An expiry just after a second login looks like an eviction, but it proves none.
    const allowed = this.#hasExpired ? ["coexist", "suspected"] : ["coexist"]
    if (devices.some(({ store }) => !allowed.includes(store.readFinding()?.type ?? "coexist")))
      throw new Error("a device believes that the server allows only one grant")
  }
}

/** Without a quorum, a login for all devices fails, and its error offers the standby login. */
function buttonOf(status: ClusterStatus): "login" | "standby-login" | undefined {
  if (status.stage !== "relogin") return describeStage(status).button
  return status.standby === "possible" || status.standby === "needed" ? "standby-login" : "login"
}

function standbyIdOf({ store }: Device): string | null {
  return store.readBinding()?.id ?? null
}

function isFull(device: Device): boolean {
  return device.status().members.some(({ capability, self }) => self && capability === "full")
}

function isSending({ member, store }: Device): boolean {
  return [member, ...store.profiles.values()].some(({ carrying }) => carrying)
}
