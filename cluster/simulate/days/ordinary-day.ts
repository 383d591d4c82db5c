/**
 * A user's devices with the default options, used through the session as an application uses them.
 * A day is a list of steps. Nothing heals by itself, and the judge decides after every call.
 *
 * Only HTTP and the browser are replaced. The server has one grant or several, may revoke the
 * previous access token, and may ignore the revocation of a replaced token.
 */

import { isQuorateError } from "../../../src/core/base/errors.ts"
import { advise } from "../../../src/core/status/advice.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { LoginOptions } from "../../../src/session/types.ts"
import { CallJudge, type Facts, SILENT_MS } from "./call-judge.ts"
import { Hearing, nameOf } from "../story/hearing.ts"
import { count, type Counts } from "../story/tally.ts"
import { refreshTokenOf, type ServerHabits } from "../world/server.ts"
import { IGNORE_ALL, watchWithBoth, type WorldWatch } from "../world/watch.ts"
import type { Device } from "../availability/device.ts"
import { HOUR_MS, Household } from "../availability/household.ts"
import { Surroundings } from "./surroundings.ts"

export interface DayOptions {
  /** Two devices have a storage witness, and are apart. Three have none, and are together. */
  readonly devices: 2 | 3
  readonly habits: ServerHabits
  readonly seed: number
}

/** The time between two steps. */
export const PAUSE_MS = 30_000
/** How long an application waits after a failed call. */
const RETRY_MS = 5_000
/** How long the user waits for a login to complete. */
const LOGIN_MS = 45_000
/** How long a takeover gets to take effect. */
const TAKEOVER_MS = 300_000

export class OrdinaryDay {
  readonly home: Household
  readonly around: Surroundings
  /** The calls, logins and storage writes, and each excuse. */
  readonly #counts: Counts = {}
  readonly #hearing: Hearing
  readonly #calls: CallJudge
  /** The refresh token of the login that the running command has got from the server. */
  #authorized: string | null = null
  #loginEnded: () => void = () => {}
  #isEnsuringLogin = false

  private constructor(home: Household, hearing: Hearing) {
    this.home = home
    this.#hearing = hearing
    this.around = new Surroundings(home, () => this.#calls.update())
    this.#calls = new CallJudge(hearing.judge, this.#facts())
    hearing.calls = this.#calls
    home.userAuthorizes = (device) => this.#authorize(device)
    this.#calls.update()
  }

  static async begin({ devices, habits, seed }: DayOptions): Promise<OrdinaryDay> {
    let day: OrdinaryDay | null = null
    let world: Household["world"]
    const hearing = new Hearing(() => world)
    const traffic: WorldWatch = { ...IGNORE_ALL, message: () => day?.around.noteTraffic() }
    const home = await Household.loggedIn({
      invited: devices === 2 ? ["full"] : ["full", "full"],
      hasStorageWitness: devices === 2,
      seed,
      judge: hearing.judge,
      watch: watchWithBoth(hearing.watch, traffic),
      prepare: (given) => {
        world = given
        world.server.habits = habits
      },
    })
    day = new OrdinaryDay(home, hearing)
    if (devices === 2) for (const device of home.devices) await day.around.move(device, "away")
    await home.runFor(PAUSE_MS)
    return day
  }

  #facts(): Facts {
    const { around, home } = this
    const named = new Map(home.devices.map((device) => [nameOf(device.member), device]))
    const device = (name: string): Device => named.get(name) as Device
    return {
      devices: [...named.keys()],
      lifetimeMs: HOUR_MS,
      nowMs: () => home.nowMs,
      isRunning: (name) => device(name).isOn,
      hasQuorum: (name) => around.hasQuorum(device(name)),
      areConnected: (name, other) => around.areConnected(device(name), device(other)),
    }
  }

  /** The first broken rule, or null. */
  get violation(): string | null {
    return this.#hearing.violations[0] ?? null
  }

  get counts(): Readonly<Counts> {
    return { ...this.#counts, "storage writes": this.home.world.storage?.counts.writes ?? 0 }
  }

  // -- tokens -----------------------------------------------------------------------------------

  /** Calls the API, and names a rejected token in the next call. @returns the token that worked. */
  async needToken(device: Device): Promise<string | null> {
    const { home } = this
    const name = nameOf(device.member)
    const endMs = home.nowMs + this.#calls.progressMs()
    let excuse = this.#calls.excuse(name)
    let rejected: string | undefined
    count(this.#counts, "calls")
    for (;;) {
      const { error = "a token that the API rejects", token } = await this.#call(device, rejected)
      const works = token !== undefined && home.world.server.accepts(token, home.nowMs)
      if (token !== undefined && !works && rejected === undefined) {
        rejected = token
        continue
      }
      if (works && device.status().stage === "relogin")
        this.#hearing.report(this.#calls.asksForLogin(name))
      if (works) return token
      excuse ??= this.#calls.excuse(name)
      if (excuse !== null) count(this.#counts, `no token because ${because(excuse)}`)
      else if (home.nowMs >= endMs) this.#hearing.report(this.#calls.gaveUp(name, error))
      if (excuse !== null || this.violation !== null) return null
      rejected = token ?? rejected
      await home.runFor(RETRY_MS)
    }
  }

  async #call(device: Device, rejected?: string): Promise<{ token?: string; error?: string }> {
    const { home } = this
    const [name, startMs] = [nameOf(device.member), home.nowMs]
    const judge = this.#calls.tokenRequested(name)
    const cancel = home.world.scheduler.schedule(startMs + SILENT_MS + 1, () =>
      this.#hearing.report(this.#calls.stillWaits(name, describeStage(device.status()).silent)),
    )
    try {
      const { accessToken: token } = await home.getToken(device, { rejected })
      // While the rate limit allows no refresh, the caller gets the rejected token again.
      const isCached = rejected === undefined ? home.nowMs === startMs : token === rejected
      this.#hearing.report(judge(refreshTokenOf(token), isCached))
      return { token }
    } catch (error) {
      return { error: codeOf(error) }
    } finally {
      cancel()
    }
  }

  /**
   * The API rejects the device's token. @returns that token, or null if it had none that worked.
   */
  async rejectToken(device: Device): Promise<string | null> {
    const token = await this.needToken(device)
    if (token !== null) this.home.world.server.rejectAccessToken(token)
    return token
  }

  /** Begins a refresh, and calls `interrupt` once the server has issued the new pair. */
  async duringRefresh(device: Device, interrupt: () => Promise<void>): Promise<void> {
    const { home } = this
    const rejected = await this.rejectToken(device)
    if (rejected === null) return
    const { counts } = home.world.server
    const [before, endMs] = [counts.refreshes, home.nowMs + PAUSE_MS]
    const ended = new AbortController()
    device.application.session.getToken({ rejected, signal: ended.signal }).catch(() => {})
    await home.runUntil(() => counts.refreshes > before, endMs)
    if (counts.refreshes > before) await interrupt()
    ended.abort()
  }

  endGrant(): void {
    const { server } = this.home.world
    const working = this.#hearing.judge.working()
    if (working === null) return
    server.revoke(server.familyOf(working) ?? 0)
    this.#hearing.judge.revoked(working)
  }

  // -- commands ---------------------------------------------------------------------------------

  async logIn(device: Device): Promise<void> {
    const outcome = await this.#withLoginPage(async (options) => {
      const { accessToken } = await device.application.session.login(options)
      return refreshTokenOf(accessToken)
    })
    this.#hearing.report(this.#calls.loginEnded(nameOf(device.member), this.#authorized, outcome))
  }

  async ensureLogin(device: Device): Promise<void> {
    this.#isEnsuringLogin = true
    const outcome = await this.#withLoginPage(async (options) => {
      await device.application.session.ensureLogin(options)
      return refreshTokenOf(device.application.coordinator.token()?.accessToken ?? "")
    })
    this.#isEnsuringLogin = false
    if (this.#authorized === null) return
    this.#hearing.report(this.#calls.loginEnded(nameOf(device.member), this.#authorized, outcome))
  }

  /** @returns the result of the command, or the code of its error. */
  async #withLoginPage(command: (options: LoginOptions) => Promise<string>): Promise<string> {
    const { home } = this
    const patience = new AbortController()
    const cancel = home.world.scheduler.schedule(home.nowMs + LOGIN_MS, () => patience.abort())
    this.#authorized = null
    const options = { way: "device", progress: () => {}, signal: patience.signal } as const
    const outcome = await home
      .finish(command(options))
      .catch((error: unknown) => (patience.signal.aborted ? "no result" : codeOf(error)))
    cancel()
    this.#loginEnded()
    return outcome
  }

  #authorize(device: Device): ReturnType<Household["userAuthorizes"]> {
    const { judge } = this.#hearing
    const { server } = this.home.world
    const name = nameOf(device.member)
    if (this.#isEnsuringLogin) this.#hearing.report(this.#calls.asksForLogin(name))
    if (server.habits.hasOneGrant) for (const token of judge.issued()) judge.revoked(token)
    const minted = server.mint(this.home.nowMs)
    count(this.#counts, "logins")
    this.#authorized = minted.refreshToken
    this.#loginEnded = judge.loginRequested(name, minted.refreshToken)
    this.#calls.authorized(name, minted.refreshToken)
    return minted
  }

  async logOut(device: Device, revoke: boolean): Promise<void> {
    await this.#endingLogin(device, () => device.application.session.logout({ revoke }))
  }

  async #endingLogin(
    device: Device,
    command: () => Promise<{ readonly revoked: boolean | null }>,
  ): Promise<void> {
    const name = nameOf(device.member)
    const judgeSuccess = this.#calls.logoutRequested(name)
    const succeeded = this.#hearing.judge.logoutRequested(name)
    const result = await this.#attempt(command())
    if (result === null) return
    succeeded()
    this.#hearing.report(judgeSuccess(result.revoked === true))
  }

  /** The user accepts no risk. `meanwhile` happens while the preview is on the screen. */
  async takeOverIfSafe(device: Device, meanwhile?: () => Promise<void>): Promise<void> {
    const { session } = device.application
    const preview = await this.#attempt(session.takeOver({ preview: true }))
    if (preview?.type !== "safe") return
    await meanwhile?.()
    count(this.#counts, "safe takeovers")
    await this.#attempt(session.takeOver())
    await this.home.runFor(TAKEOVER_MS)
  }

  async remove(device: Device, other: Device): Promise<void> {
    await this.#parting(other, device.application.session.removeMember(other.member.id))
  }

  async leave(device: Device): Promise<void> {
    await this.#parting(device, device.application.session.leave())
  }

  /** Unless the command is refused, it may still take effect after it has failed. */
  async #parting(device: Device, command: Promise<unknown>): Promise<void> {
    try {
      await this.home.finish(command)
      this.#calls.removed(nameOf(device.member))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      if (error.kind === "refused") return
    }
    this.around.dismiss(device)
  }

  /** Takes the steps that state no risk and no condition, until a token works. */
  async followAdvice(device: Device): Promise<void> {
    if ((await this.needToken(device)) !== null) return
    const status = device.status()
    if (describeStage(status).action === null) return
    const judge = this.#calls.adviceTaken(nameOf(device.member))
    const { steps } = advise(status)
    // A banner offers "log in, or open the other device", and a login is quicker.
    const canLogInNow = steps.some((step) => step.type === "log-in" && !step.needsQuorum)
    for (const { type } of steps) {
      if (type === "log-in") await this.logIn(device)
      else if (type === "fix-storage") await this.around.setStorage(true)
      else if (type === "open" || (type === "open-holder" && !canLogInNow))
        for (const other of this.home.devices) await this.around.switchOn(other)
      else continue
      count(this.#counts, "advice taken")
      await this.home.runFor(PAUSE_MS)
      if ((await this.needToken(device)) !== null) break
    }
    this.#hearing.report(judge())
  }

  /** An error of the product is a valid result. @returns null after one. */
  async #attempt<T>(command: Promise<T>): Promise<T | null> {
    return this.home.finish(command).catch((error: unknown) => (codeOf(error), null))
  }

  // -- the end ----------------------------------------------------------------------------------

  /**
   * The running devices ask for a token as things are, and again when the storage is back and the
   * tokens have expired. Only then are the others switched on. No device moves.
   */
  async end(): Promise<void> {
    const { around, home } = this
    const running = home.devices.filter(({ isOn }) => isOn)
    for (const device of running) await this.needToken(device)
    await around.setStorage(true)
    await home.runFor(2 * HOUR_MS)
    await this.#inTurn([...new Set([...running, ...home.devices])])
    if (running.length === home.devices.length) return
    // A device that returns may release the lock, or harm the login of the others.
    await home.runFor(HOUR_MS)
    await this.#inTurn(home.devices)
  }

  async #inTurn(devices: readonly Device[]): Promise<void> {
    for (const device of devices) {
      await this.around.switchOn(device)
      await this.needToken(device)
      await this.home.runFor(PAUSE_MS)
    }
  }

  /** What the story, the server, the judge and each application can see, without any numbering. */
  situation(): string {
    const { around, home } = this
    const { server } = home.world
    const working = this.#hearing.judge.working()
    const newestEpoch = Math.max(...home.devices.map((one) => around.lastSeenOn(one).epoch))
    const views = home.devices.map((device) => {
      const { accessToken, cause, epoch, holdsLock, stage } = around.lastSeenOn(device)
      return JSON.stringify([
        device.isOn ? "on" : device.member.asleep ? "asleep" : "off",
        around.isMember(device),
        stage,
        cause,
        epoch === newestEpoch,
        holdsLock,
        accessToken && this.#hearing.judge.ageOf(refreshTokenOf(accessToken)),
        accessToken && server.accepts(accessToken, home.nowMs),
        this.#calls.expectationsOf(nameOf(device.member)),
      ])
    })
    return JSON.stringify([around.hasStorage, working !== null, views.toSorted()])
  }
}

function because(excuse: string): string {
  return excuse === "no quorum" ? "there is no quorum" : excuse
}

/** @throws the error if it isn't one of the product's. */
function codeOf(error: unknown): string {
  if (!isQuorateError(error)) throw error
  return error.code
}
