/**
 * A simulated device with an application on it. The session, the failover between hosts and the
 * fallback to the standby login are the production code.
 */

import type { KnownProvider } from "../../../src/core/oauth/provider.ts"
import type { TokenResponse } from "../../../src/core/oauth/types.ts"
import type { Clock } from "../../../src/core/ports/clock.ts"
import type {
  CommandArgument,
  CommandName,
  CommandReturnValue,
} from "../../../src/core/ports/commands.ts"
import type {
  ClusterStatus,
  CoordinatorEvent,
  Coordinator,
} from "../../../src/core/ports/coordinator.ts"
import { AskNotes } from "../../../src/core/refresh/ask-notes.ts"
import type { RefreshPolicyOptions } from "../../../src/core/refresh/planner/refresh-policy.ts"
import type { ClusterCoordinatorOptions } from "../../../src/member/coordinator.ts"
import type { LoginRequests } from "../../../src/session/features/login/authorize.ts"
import { logIn, logInStandby } from "../../../src/session/features/login/log-in.ts"
import { PrimaryProxy } from "../../../src/session/process/election/failover.ts"
import { assembleSession } from "../../../src/session/assembly/assemble.ts"
import type { ClusterSession } from "../../../src/session/assembly/session.ts"
import type { StandbySwitch } from "../../../src/session/features/standby/coordinator.ts"
import { nameOf } from "../story/hearing.ts"
import { type MemberClock, memberClock } from "../world/clock.ts"
import type { MachineClock } from "../world/member.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import { Processes } from "./processes.ts"
import { SimulatedStandbyStore } from "./standby-store.ts"

/** Counts the commands that await their result, as the IPC server of a real committer does. */
class CountingProxy extends PrimaryProxy {
  openCommands = 0

  override async run<C extends CommandName>(
    command: C,
    argument: CommandArgument<C>,
  ): Promise<CommandReturnValue<C>> {
    this.openCommands += 1
    try {
      return await super.run(command, argument)
    } finally {
      this.openCommands -= 1
    }
  }
}

interface Application {
  readonly clock: MemberClock
  readonly shared: CountingProxy
  readonly fallback: StandbySwitch
  readonly coordinator: Coordinator
  readonly session: ClusterSession
}

export interface DeviceOptions {
  readonly world: World
  readonly member: SimulatedMember
  /** Undefined if the machine's clocks are right. */
  readonly clock: MachineClock | undefined
  /** What the application passes to `openSession`. */
  readonly options: RefreshPolicyOptions
  readonly hasCommitter: boolean
  readonly adapt: (device: Device, options: ClusterCoordinatorOptions) => ClusterCoordinatorOptions
  readonly providerOf: (device: Device) => KnownProvider | undefined
  readonly loginRequests: LoginRequests
  readonly happened: (device: Device, event: CoordinatorEvent) => void
}

export class Device {
  readonly member: SimulatedMember
  readonly name: string
  readonly store: SimulatedStandbyStore
  /** Devices in the same place reach each other. */
  place = "home"
  /** What the device's network interfaces say. This alone cuts no connection. */
  hasNetwork = true
  readonly #options: DeviceOptions
  readonly #processes: Processes
  #application: Application | null = null
  /** The content of the profile's file `asked`. */
  #asked: string | null = null
  #bootedAtMs = 0
  /** How far the wall clock was set since the machine's start, in ms. */
  #jumpedMs = 0

  constructor(options: DeviceOptions) {
    this.#options = options
    this.member = options.member
    this.store = new SimulatedStandbyStore(options.world, options.member)
    this.name = nameOf(options.member)
    this.#processes = new Processes({
      ...options,
      adapt: (given) => options.adapt(this, { ...given, askNotes: this.#askNotes(given.clock) }),
      newClock: () => this.#newClock(),
      awaitsResult: () => (this.#application?.shared.openCommands ?? 0) > 0,
      disconnect: () => this.#application?.shared.disconnect(),
    })
  }

  /** True if the application or a committer runs. */
  get isUp(): boolean {
    return this.#clocks.length > 0 && !this.member.asleep
  }

  get isOn(): boolean {
    return this.#application !== null && !this.member.asleep
  }

  /** @throws Error if the device is switched off. */
  get application(): Application {
    if (this.#application === null) throw new Error(`device ${this.member.at} is off`)
    return this.#application
  }

  status(): ClusterStatus {
    return this.application.coordinator.status()
  }

  async start(): Promise<void> {
    const { happened, loginRequests, options } = this.#options
    const clock = this.#newClock()
    const shared = new CountingProxy(clock, () => this.#processes.applicationCloses())
    const application = this.#options.providerOf(this)
    const primary = this.#processes.applicationStarts()
    if (primary !== null) shared.connect(primary)
    // The primary process may be the committer of an earlier version.
    if (application !== undefined) void primary?.run("introduce", { provider: application })
    const { fallback, session } = await assembleSession({
      options,
      shared,
      standbyStore: (given) => this.store.withOptions(given),
      clock,
      askNotes: this.#askNotes(clock),
      hasNetwork: () => this.hasNetwork,
      log: null,
      provider: null,
      application,
      interactiveLogin: {
        logIn: (options, parts) => logIn(options, { ...parts, loginRequests }),
        logInStandby: (options, parts) => logInStandby(options, { ...parts, loginRequests }),
      },
      invite: () => Promise.reject(new Error("a simulated device invites with `admit`")),
      release: () => {},
    })
    const { coordinator } = fallback
    this.#application = { clock, shared, fallback, coordinator, session }
    coordinator.subscribe((event) => {
      // The member may outlive the application, whose objects then still get its events.
      if (this.#application?.coordinator === coordinator) happened(this, event)
    })
  }

  /** Called when the member was built again, for example after it rejoined under a new ID. */
  memberRestarted(): void {
    const [shared, { coordinator }] = [this.#application?.shared, this.member]
    shared?.disconnect()
    if (coordinator !== null) shared?.connect(coordinator)
  }

  /** Closes the application, which may hand its vote over, and switches the machine off. */
  async shutDown(): Promise<void> {
    await this.application.coordinator.close()
    this.losePower()
  }

  /** The application's process ends. The machine stays on. */
  exit(): void {
    this.application.clock.stop()
    this.#application = null
    for (const profile of this.store.profiles.values()) profile.crash()
    this.#processes.applicationEnded()
  }

  askCommitterToEnd(): void {
    this.#processes.askCommitterToEnd()
  }

  losePower(): void {
    this.#processes.machineStopped()
    this.#application?.clock.stop()
    this.#application = null
    this.#bootedAtMs = this.#options.world.scheduler.nowMs
    this.#jumpedMs = 0
    for (const profile of this.#profiles) profile.crashMachine()
  }

  sleep(): void {
    for (const clock of this.#clocks) clock.sleep()
    for (const profile of this.#profiles) profile.sleep()
  }

  pause(): void {
    for (const clock of this.#clocks) clock.pause()
    for (const profile of this.#profiles) profile.pause()
  }

  wake(): void {
    for (const clock of this.#clocks) clock.wake()
    for (const profile of this.#profiles) profile.wake()
  }

  /** Sets the machine's wall clock. */
  jumpClock(ms: number): void {
    this.#jumpedMs += ms
    for (const clock of this.#clocks) clock.jumpWall(ms)
    for (const profile of this.#profiles) profile.jumpClock(ms)
  }

  /** Does what `login({ standby: true })` does once the user has authorized it. */
  async logInStandby(tokens: TokenResponse): Promise<void> {
    const { clock, fallback } = this.application
    const template = await fallback.standbyTemplate()
    await fallback.createStandby({ tokens, issuedAtMs: clock.wallMs(), isOwn: true }, template)
  }

  #askNotes(clock: Clock): AskNotes {
    return new AskNotes({ read: () => this.#asked, write: (text) => (this.#asked = text) }, clock)
  }

  #newClock(): MemberClock {
    const { clock, world } = this.#options
    return memberClock(world.scheduler, {
      ...clock,
      wallOffsetMs: WORLD_EPOCH_MS + (clock?.skewMs ?? 0) + this.#jumpedMs,
      bootedAtMs: this.#bootedAtMs,
      pausedMs: this.member.pausedMs,
      detectsBusyLoop: true,
    })
  }

  get #clocks(): readonly MemberClock[] {
    return [this.#application?.clock, this.#processes.committerClock].filter((one) => one != null)
  }

  get #profiles(): readonly SimulatedMember[] {
    return [this.member, ...this.store.profiles.values()]
  }
}
