/**
 * A simulated device with an application on it. The session, the failover between hosts and the
 * fallback to the standby login are the production code.
 */

import type { TokenResponse } from "../../../src/core/oauth/types.ts"
import type {
  ClusterStatus,
  CoordinatorEvent,
  Coordinator,
} from "../../../src/core/ports/coordinator.ts"
import type { LoginRequests } from "../../../src/session/login/authorize.ts"
import { logIn } from "../../../src/session/login/log-in.ts"
import { PrimaryProxy } from "../../../src/session/process/failover.ts"
import { ClusterSession } from "../../../src/session/session.ts"
import { StandbySwitch } from "../../../src/session/standby/coordinator.ts"
import { type MemberClock, memberClock } from "../world/clock.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import { SimulatedStandbyStore } from "./standby-store.ts"

interface Application {
  readonly clock: MemberClock
  readonly shared: PrimaryProxy
  readonly fallback: StandbySwitch
  readonly coordinator: Coordinator
  readonly session: ClusterSession
}

export interface DeviceOptions {
  readonly world: World
  readonly member: SimulatedMember
  /** False under `fallback: "never"`. */
  readonly isEnabled: boolean
  readonly loginRequests: LoginRequests
  readonly happened: (device: Device, event: CoordinatorEvent) => void
}

export class Device {
  readonly member: SimulatedMember
  readonly store: SimulatedStandbyStore
  /** Devices in the same place reach each other. */
  place = "home"
  /** What the device's network interfaces say. This alone cuts no connection. */
  hasNetwork = true
  readonly #options: DeviceOptions
  #application: Application | null = null
  #bootedAtMs = 0

  constructor(options: DeviceOptions) {
    this.#options = options
    this.member = options.member
    this.store = new SimulatedStandbyStore(options.world, options.member)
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
    const { happened, isEnabled, loginRequests, world } = this.#options
    const clock = memberClock(world.scheduler, {
      bootedAtMs: this.#bootedAtMs,
      detectsBusyLoop: true,
    })
    const shared = new PrimaryProxy(clock, async () => this.member.coordinator?.close())
    this.member.start()
    if (this.member.coordinator !== null) shared.connect(this.member.coordinator)
    const fallback = new StandbySwitch({
      shared,
      store: this.store,
      clock,
      isEnabled,
      hasNetwork: () => this.hasNetwork,
      log: null,
    })
    const { coordinator } = fallback
    const session = new ClusterSession({
      coordinator,
      fallback,
      clock,
      provider: null,
      interactiveLogin: { logIn: (options, parts) => logIn(options, { ...parts, loginRequests }) },
      invite: () => Promise.reject(new Error("a simulated device invites with `admit`")),
      release: () => {},
    })
    this.#application = { clock, shared, fallback, coordinator, session }
    await fallback.start()
    coordinator.subscribe((event) => happened(this, event))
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

  losePower(): void {
    this.#application?.clock.stop()
    this.#application = null
    this.#bootedAtMs = this.#options.world.scheduler.nowMs
    for (const profile of this.#profiles) profile.crashMachine()
  }

  sleep(): void {
    this.application.clock.sleep()
    for (const profile of this.#profiles) profile.sleep()
  }

  wake(): void {
    this.application.clock.wake()
    for (const profile of this.#profiles) profile.wake()
  }

  /** Does what `login({ standby: true })` does once the user has authorized it. */
  async logInStandby(tokens: TokenResponse): Promise<void> {
    const { clock, fallback } = this.application
    const template = await fallback.standbyTemplate()
    await fallback.createStandby({ tokens, issuedAtMs: clock.wallMs(), isOwn: true }, template)
  }

  get #profiles(): readonly SimulatedMember[] {
    return [this.member, ...this.store.profiles.values()]
  }
}
