/**
 * A user's devices with the default options, used through the session as an application uses them,
 * and the judges that watch them. A day is a list of steps (`day-steps.ts`). Nothing heals by
 * itself. Only HTTP, IPC and the browser are replaced.
 */

import type { Device } from "../availability/device.ts"
import { HOUR_MS, Scenario } from "../scenario/scenario.ts"
import { Hearing, nameOf } from "../story/hearing.ts"
import type { Judge } from "../story/judge.ts"
import { count, type Counts } from "../story/tally.ts"
import { refreshTokenOf, type ServerHabits } from "../world/server.ts"
import { IGNORE_ALL, watchWithBoth, type WorldWatch } from "../world/watch.ts"
import { CallJudge } from "./call-judge.ts"
import { type Excuse, namesOf } from "./excuses.ts"
import {
  gradeByDuration,
  isBlocking,
  LOOK_MS,
  PRESENTATION_DAYS,
  progress,
  worstOf,
} from "./grades.ts"
import type { Facts } from "./obstacles.ts"
import { Provider } from "./provider.ts"
import { Screen } from "./screen.ts"
import { type Banner, StatusJudge } from "./status-judge.ts"
import { Surroundings } from "./surroundings.ts"
import { TokenFile } from "./token-file.ts"
import { Versions } from "./versions.ts"

export interface DayOptions {
  readonly devices: 2 | 3
  /** Devices with a storage witness begin apart, and those without one together. */
  readonly hasStorage: boolean
  readonly storageSpeed: StorageSpeed
  readonly habits: ServerHabits
  /** True if the application names the replay policy. */
  readonly declaresStrict: boolean
  /** True if the monotonic clocks go on during a sleep. */
  readonly countsSleep: boolean
  readonly seed: number
}

/** The time between two steps. */
export const PAUSE_MS = 30_000
/**
 * A bucket and a git host. The slow one puts the deadlines to the test, but takes longer to
 * simulate, because heartbeats go on during each call.
 */
export const STORAGE_CALL_MS = { fast: 100, slow: 1_000 } as const
export type StorageSpeed = keyof typeof STORAGE_CALL_MS

export class OrdinaryDay {
  readonly home: Scenario
  readonly around: Surroundings
  readonly provider: Provider
  readonly versions: Versions
  readonly judge: Judge
  readonly calls: CallJudge
  readonly statuses: StatusJudge
  /** Gets a line for each call, banner and request. */
  note: ((line: string) => void) | undefined
  /** The calls, logins and storage writes, and each excuse. */
  readonly #counts: Counts = {}
  readonly #hearing: Hearing
  readonly #screens = new Map<Device, Screen>()
  readonly #tokenFiles = new Map<Device, TokenFile>()
  /** The worst finding or null, once the day is over. */
  #verdict: string | null | undefined

  private constructor(home: Scenario, hearing: Hearing, provider: Provider, versions: Versions) {
    this.versions = versions
    this.home = home
    this.provider = provider
    this.judge = hearing.judge
    this.#hearing = hearing
    provider.update = () => this.calls.update()
    this.around = new Surroundings(home, {
      update: provider.update,
      started: (device) => {
        this.calls.obstacles.restarted(device.name)
        this.#started(device)
      },
      lostPower: (device) => this.calls.obstacles.lostPower(device.name),
      woke: ({ name }, sleptAtMs) => {
        this.calls.obstacles.woke(name, sleptAtMs)
        this.statuses.woke(name)
      },
    })
    const facts = this.#facts()
    this.calls = hearing.calls = new CallJudge(hearing.judge, facts)
    this.statuses = new StatusJudge(this.calls, facts)
    this.calls.update()
    for (const device of home.devices) this.#started(device)
  }

  static async begin(options: DayOptions): Promise<OrdinaryDay> {
    const { countsSleep, devices, habits, hasStorage, seed, storageSpeed } = options
    let day: OrdinaryDay | null = null
    let world: Scenario["world"]
    const hearing = new Hearing(() => world)
    const provider = new Provider(() => world, hearing.judge)
    const versions = new Versions(
      hearing.judge,
      (wrong) => hearing.report(wrong),
      options.declaresStrict,
    )
    const traffic: WorldWatch = {
      ...IGNORE_ALL,
      message: () => day?.around.noteTraffic(),
      leaves: () => (provider.attemptAtMs = world.scheduler.nowMs),
      judged: ({ member, refreshToken }, status) =>
        day?.note?.(`${nameOf(member)} sends ${refreshToken}: ${status}`),
    }
    const home = await Scenario.withDevices({
      invited: devices === 2 ? ["full"] : ["full", "full"],
      hasStorageWitness: hasStorage,
      hasCommitter: true,
      clocks: Array.from({ length: devices }, () => ({ skewMs: 0, drift: 0, countsSleep })),
      adapt: (device, given) => provider.adapt(versions.adapt(device, given)),
      providerOf: (device) => versions.starts(device),
      seed,
      judge: hearing.judge,
      watch: watchWithBoth(hearing.watch, traffic),
      prepare: (given) => {
        world = given
        world.server.habits = habits
        if (world.storage === null) return
        world.storage.callMs = STORAGE_CALL_MS[storageSpeed]
        world.storage.wantsVote = ({ at }) => devices > 2 && at >= 2
      },
    })
    day = new OrdinaryDay(home, hearing, provider, versions)
    if (hasStorage) for (const device of home.devices) await day.around.move(device, "away")
    await home.runFor(PAUSE_MS)
    return day
  }

  #facts(): Facts {
    const { around, home, provider } = this
    const device = (name: string): Device => home.devices.find((one) => one.name === name) as Device
    return {
      lifetimeMs: HOUR_MS,
      devices: () => home.devices.map(({ name }) => name),
      nowMs: () => home.nowMs,
      isRunning: (name) => device(name).isOn,
      isMember: (name) => around.isMember(device(name)),
      hasQuorum: (name) => around.hasQuorum(device(name)),
      quitAtMs: (name) => around.quitAtMs(device(name)),
      areConnected: (name, other) => around.areConnected(device(name), device(other)),
      serverFailure: () => provider.failure,
      attemptAtMs: () => provider.attemptAtMs,
      mismatch: (name, refreshToken) => this.versions.mismatch(name, refreshToken),
      issuedAtMs: (refreshToken) => home.world.server.issuedAtMs(refreshToken),
    }
  }

  #started(device: Device): void {
    const { name } = device
    this.statuses.busy(name)
    const screen = new Screen(device.application.session, (banner) => {
      this.note?.(`${name} shows ${banner.stage} (${banner.cause}) ${banner.offers.join()}`)
      this.judgeBanner(device, (shown) => this.statuses.shown(name, shown), banner)
    })
    this.#screens.set(device, screen)
    this.#tokenFiles.get(device)?.keep(device)
  }

  keepTokenFile(device: Device): void {
    const file = this.#tokenFiles.get(device) ?? new TokenFile()
    this.#tokenFiles.set(device, file)
    this.statuses.busy(device.name)
    file.keep(device)
  }

  tokenFileOf(device: Device): TokenFile | undefined {
    return this.#tokenFiles.get(device)
  }

  stopTokenFiles(): void {
    for (const file of this.#tokenFiles.values()) file.stop()
    this.#tokenFiles.clear()
  }

  screenOf(device: Device): Screen {
    return this.#screens.get(device) as Screen
  }

  /** Empty if the device is owed a token. */
  excuses(device: Device): readonly Excuse[] {
    return this.calls.excuses(device.name)
  }

  /** Lets the time between two steps pass, and then looks at each running application. */
  async pause(): Promise<void> {
    await this.home.runFor(PAUSE_MS)
    for (const device of this.around.devices.filter(({ isOn }) => isOn)) {
      this.judgeBanner(device, (banner) => this.statuses.shown(device.name, banner))
      const file = this.#tokenFiles.get(device)
      if (file !== undefined) this.report(this.calls.fileHolds(device.name, file.content))
      // A removed member has stopped, and follows its cluster no more.
      if (!this.around.isMember(device)) continue
      const missed = await this.screenOf(device).missedChange(device, this.home)
      this.report(missed && progress(`rule 7: no event on ${device.name} shows the new ${missed}`))
    }
  }

  /** Applies a rule to the device's banner, and again each second for as long as it is broken. */
  judgeBanner(
    device: Device,
    rule: (banner: Banner) => string | null,
    first: Banner = this.screenOf(device).banner,
  ): void {
    const graded = gradeByDuration()
    const look = (banner: Banner): void => {
      const finding = graded(rule(banner))
      this.report(finding)
      if (finding === null || isBlocking(finding)) return
      this.home.world.scheduler.schedule(this.home.nowMs + LOOK_MS, () => {
        if (device.isOn) look(this.screenOf(device).banner)
      })
    }
    look(first)
  }

  report(wrong: string | null): void {
    if (wrong !== null) this.note?.(wrong)
    this.#hearing.report(wrong)
  }

  count(what: string): void {
    count(this.#counts, what)
  }

  /**
   * Ends the day with an act whose effects the judges can't follow, such as a recovery. The
   * checkers of the invariants go on.
   *
   * @param act returns the rule that it has found broken, or null.
   */
  async endWith(act: () => Promise<string | null>): Promise<void> {
    this.#verdict = this.violation
    const wrong = await act()
    this.#verdict = worstOf([
      this.#verdict,
      ...this.home.violations,
      wrong && `the judge's ${wrong}`,
    ])
  }

  /** A day goes on after a finding of presentation, which could otherwise hide a worse one. */
  get isOver(): boolean {
    return this.#verdict !== undefined || this.#findings.some(isBlocking)
  }

  /** The worst finding, which may be one of presentation. Null if there is none. */
  get violation(): string | null {
    return this.#verdict === undefined ? worstOf(this.#findings) : this.#verdict
  }

  get #findings(): readonly string[] {
    return [...this.home.violations, ...this.#hearing.violations]
  }

  get counts(): Readonly<Counts> {
    const { violation } = this
    return {
      ...this.#counts,
      ...(violation !== null && !isBlocking(violation) && { [PRESENTATION_DAYS]: 1 }),
      "storage writes": this.home.world.storage?.counts.writes ?? 0,
    }
  }

  /** What the story, the server, the judge and each application can see, without any numbering. */
  situation(): string {
    const { around, home, judge } = this
    const newestEpoch = Math.max(...around.devices.map((one) => around.lastSeenOn(one).epoch))
    const views = around.devices.map((device) => {
      const { accessToken, cause, epoch, holdsLock, stage } = around.lastSeenOn(device)
      return [
        device.isOn ? "on" : device.member.asleep ? "asleep" : device.isUp ? "committer" : "off",
        this.#tokenFiles.has(device),
        this.versions.of(device.name),
        stage,
        cause,
        epoch === newestEpoch,
        holdsLock,
        accessToken && judge.ageOf(refreshTokenOf(accessToken)),
        accessToken && home.world.server.accepts(accessToken, home.nowMs),
        namesOf(this.excuses(device)),
        this.calls.obstacles.debtsOf(device.name),
      ].join()
    })
    const places = new Set(around.devices.map(({ place }) => place)).size
    const shared = [around.hasStorage, judge.working() !== null, home.devices.length, places]
    return [shared, ...views.toSorted()].join("; ")
  }
}
