/** A user's devices during an outage, in which one of them gets a pair that it can't commit. */

import type { QuorateError } from "../../../src/core/base/errors.ts"
import type { Device } from "../availability/device.ts"
import { type DevicesOptions, MINUTE_MS, Scenario } from "./scenario.ts"

export interface Layout {
  readonly devices: number
  /** Which devices vote beside a storage witness. Absent if there is none. */
  readonly storage?: "two vote" | "all vote"
}

/** `lock`: the quorum is lost during a refresh. `takeover`: it was lost before. */
export type Fetch = "lock" | "takeover"

/** A token has expired after this time. */
export const EXPIRED_MS: number = 65 * MINUTE_MS
/** A call that may bring no token waits this long, which outlasts an earlier request. */
const CALL_MS = 200_000

export class Outage {
  readonly home: Scenario
  /** A voter, which fetches the pair. */
  readonly holder: Device
  /** The device that is shown the pair. It has no vote, unless all have one. */
  readonly peer: Device
  readonly others: readonly Device[]
  readonly #layout: Layout

  private constructor(home: Scenario, layout: Layout) {
    const voters = home.status(0).members.filter(({ role }) => role === "voter")
    const votes = ({ member }: Device): boolean => voters.some(({ id }) => id === member.id)
    this.home = home
    this.holder = home.device(home.devices.findIndex(votes))
    this.peer = home.devices.find((one) => !votes(one)) ?? home.device(layout.devices - 1)
    this.others = home.devices.filter((one) => one !== this.holder && one !== this.peer)
    this.#layout = layout
  }

  /** All devices are on, and have the first token. */
  static async before(layout: Layout, options: Partial<DevicesOptions> = {}): Promise<Outage> {
    const home = await Scenario.withDevices({
      invited: Array.from({ length: layout.devices - 1 }, () => "full"),
      hasStorageWitness: layout.storage !== undefined,
      prepare: ({ storage }) => {
        if (storage !== null)
          storage.wantsVote = ({ at }) => layout.storage === "all vote" && at > 1
      },
      ...options,
    })
    await home.runFor(MINUTE_MS)
    return new Outage(home, layout)
  }

  async start(...devices: readonly Device[]): Promise<void> {
    for (const device of devices) if (!device.isOn) await this.home.finish(device.start())
    this.home.connect()
  }

  async shutDown(device: Device): Promise<void> {
    await this.home.finish(device.shutDown())
    this.home.connect()
  }

  cutPower(...devices: readonly Device[]): void {
    for (const device of devices) device.losePower()
    this.home.connect()
  }

  failStorage(): void {
    for (const member of this.home.members) this.home.world.storage?.unreachableFrom.add(member)
  }

  /** Gives the peer a quorum without the holder, by as few devices as that takes. */
  async restoreQuorum(): Promise<void> {
    this.home.world.storage?.unreachableFrom.clear()
    await this.start(...(this.#layout.storage === "all vote" ? [] : this.others))
  }

  /** A caller waits for a token. @returns its error, or null if it has got one. */
  call(device: Device, timeoutMs: number = CALL_MS): Promise<QuorateError | null> {
    return this.home.getToken(device, { timeoutMs }).then(
      () => null,
      (error: QuorateError) => {
        // The scenario throws here too if an invariant is broken.
        if (error.code === undefined) throw error
        return error
      },
    )
  }

  /** The user has seen a call fail, and takes over. @returns false if that was refused. */
  async takeOver(device: Device): Promise<boolean> {
    await this.call(device, MINUTE_MS)
    const isAllowed = await this.home.finish(
      device.application.session.takeOver().then(
        () => true,
        () => false,
      ),
    )
    await this.call(device, MINUTE_MS)
    return isAllowed
  }

  /** The holder gets the second pair and can't commit it. The other devices are off. */
  async fetchAlone(by: Fetch): Promise<void> {
    const { holder, home, others, peer } = this
    const { server } = home.world
    const loseQuorum = (): void => (this.failStorage(), this.cutPower(...others))
    this.cutPower(peer, ...(this.#layout.storage === undefined ? [] : others))
    if (by === "takeover") loseQuorum()
    await home.runFor(EXPIRED_MS)
    if (by === "takeover") await this.takeOver(holder)
    else {
      const { posts } = server.counts
      home.use(holder)
      await home.until("the holder has sent", () => server.counts.posts > posts, 2 * MINUTE_MS)
      loseQuorum()
    }
    await home.runFor(2 * MINUTE_MS)
  }

  /** The peer starts, and gets the holder's newest pair. */
  async showToPeer(): Promise<void> {
    const { holder, home, peer } = this
    await this.start(peer)
    await this.call(peer)
    if (peer.status().generation !== holder.status().generation)
      throw new Error(`the peer didn't get the pair; ${home.summary()}`)
    await home.runFor(2 * MINUTE_MS)
  }

  /** The peer ends up with a quorum, and with a valid pair that only the absent holder proposes. */
  async strandPair(by: Fetch): Promise<void> {
    await this.fetchAlone(by)
    await this.showToPeer()
    await this.shutDown(this.holder)
    await this.home.runFor(5 * MINUTE_MS)
    await this.restoreQuorum()
  }
}
