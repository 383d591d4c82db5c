/**
 * Paired devices with a storage witness, in virtual time. They are off, and never reach each other.
 */

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import type { SimulatedStorage } from "../../cluster/simulate/world/witness-storage.ts"
import type { World } from "../../cluster/simulate/world/world.ts"
import type { CommandArgument, CommandName } from "../../src/core/ports/commands.ts"
import { isStorageWitness } from "../../src/core/refresh/state/member-id.ts"

export class Apart {
  readonly home: Scenario
  readonly storage: SimulatedStorage
  readonly desk: Device
  readonly laptop: Device

  constructor(home: Scenario) {
    const [desk, laptop] = home.devices
    const { storage } = home.world
    if (desk === undefined || laptop === undefined || storage === null) throw new Error("too few")
    this.home = home
    this.storage = storage
    this.desk = desk
    this.laptop = laptop
    this.part()
  }

  static async paired({
    count = 2,
    isConfigured = true,
    optsIn = false,
    seed = 1,
  }: {
    count?: number
    isConfigured?: boolean
    optsIn?: boolean
    seed?: number
  } = {}): Promise<Apart> {
    const invited = Array.from({ length: count - 1 }, () => "full" as const)
    const prepare = ({ storage }: World): void => {
      if (storage === null) return
      storage.isConfigured = () => isConfigured
      storage.wantsVote = ({ at }) => optsIn && at >= 2
    }
    return new Apart(
      await Scenario.withDevices({ invited, hasStorageWitness: true, prepare, seed }),
    )
  }

  /** What a replay would leave behind. */
  get harm(): readonly string[] {
    const { revoked, sentTwice } = this.home.world.server.counts
    const replays = revoked + sentTwice > 0 ? [`${sentTwice} replays, ${revoked} revoked`] : []
    return [...replays, ...this.home.violations]
  }

  async on(device: Device): Promise<void> {
    if (!device.isOn) await this.home.finish(device.start())
    this.home.connect()
  }

  off(device: Device): void {
    device.losePower()
    this.home.connect()
  }

  async getsToken(device: Device, timeoutMs = 30_000): Promise<boolean> {
    return (await this.home.getToken(device, { timeoutMs }).catch(() => null)) !== null
  }

  /** After the last token has expired, each device in turn is on for one request. */
  async visits(...devices: readonly Device[]): Promise<readonly boolean[]> {
    const answered: boolean[] = []
    for (const device of devices) {
      await this.home.runFor(2 * HOUR_MS)
      await this.on(device)
      answered.push(await this.getsToken(device))
      this.off(device)
    }
    return answered
  }

  /** Starts the device, and lets it load the witness. */
  async open(device: Device): Promise<void> {
    await this.on(device)
    await this.home.runFor(15_000)
  }

  async meet(): Promise<void> {
    for (const device of this.home.devices) device.place = "home"
    for (const device of this.home.devices) await this.on(device)
    await this.home.runFor(60_000)
    // A device that was admitted again has a new ID.
    this.home.connect()
    await this.home.runFor(60_000)
  }

  /**
   * Both devices are on, and the storage follows the desk. Without the desk, the laptop then gets
   * later entries only after an election, which takes a write.
   */
  async meetUnderDesk(): Promise<void> {
    await this.open(this.desk)
    await this.getsToken(this.desk)
    await this.meet()
    if (this.desk.status().leader !== this.desk.member.id) throw new Error("the desk doesn't lead")
  }

  /** The desk refreshes while the laptop is off. Then both are off until the token has expired. */
  async leaveLaptopBehind(): Promise<void> {
    await this.meetUnderDesk()
    this.off(this.laptop)
    await this.home.getToken(this.desk, { mode: "force" })
    await this.home.runFor(60_000)
    this.part()
    await this.home.runFor(2 * HOUR_MS)
  }

  part(): void {
    for (const device of this.home.devices) {
      device.place = `place ${device.member.at}`
      this.off(device)
    }
  }

  run<C extends CommandName>(
    device: Device,
    command: C,
    argument: CommandArgument<C>,
  ): Promise<unknown> {
    return this.home.finish(device.application.shared.run(command, argument))
  }

  witnessOf(device: Device): string {
    return device.status().members.find(({ id }) => isStorageWitness(id))?.id ?? "none"
  }

  votersOf(device: Device): readonly string[] {
    const voters = device.status().members.filter(({ role }) => role === "voter")
    return voters.map(({ name }) => name).toSorted()
  }
}
