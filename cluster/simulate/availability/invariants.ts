/** The rules of the standby login that hold at every moment, whatever the user does. */

import type { CoordinatorEvent } from "../../../src/core/ports/coordinator.ts"
import { isOlder, isSameVersion, type TokenVersion } from "../../../src/core/refresh/types.ts"
import { isValid } from "../../../src/member/remote/ipc-client.ts"
import { refreshTokenOf } from "../world/server.ts"
import type { Sending } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import type { Device } from "./device.ts"

interface SeenToken extends TokenVersion {
  readonly accessToken: string
  readonly isStandby: boolean
}

export class StandbyInvariants {
  readonly #complain: (what: string) => void
  readonly #world: () => World
  /** The device that holds each standby grant, by the grant's number at the server. */
  readonly #owners = new Map<number, Device>()
  /** The last token that each device announced, also in an earlier run. */
  readonly #seen = new Map<Device, SeenToken>()
  /** The devices on which a standby login is being created. */
  readonly #creating = new Set<Device>()

  constructor(world: () => World, complain: (what: string) => void) {
    this.#complain = complain
    this.#world = world
  }

  async whileCreating(device: Device, grant: number, create: () => Promise<void>): Promise<void> {
    this.#owners.set(grant, device)
    this.#creating.add(device)
    await create().finally(() => this.#creating.delete(device))
  }

  /** A standby grant never enters the cluster, and a standby profile never has the shared one. */
  requestLeft({ member, refreshToken }: Sending): void {
    const owner = this.#ownerOf(refreshToken)
    const isRight =
      owner === undefined ? this.#world().members.includes(member) : owner.store.created.has(member)
    if (!isRight) this.#complain(`${member.id} sent a refresh token of another login`)
  }

  /** A shared token that a peer showed without a quorum isn't on the disk (see the guarantees). */
  restarted(device: Device): void {
    if (this.#seen.get(device)?.isStandby === false) this.#seen.delete(device)
  }

  happened(device: Device, event: CoordinatorEvent): void {
    const expect = (holds: boolean, what: string): void => {
      const atMs = this.#world().scheduler.nowMs
      if (!holds) this.#complain(`device ${device.member.at} at ${atMs} ms: ${what}`)
    }
    const { clock, shared } = device.application
    if (event.type === "status" && event.status.stage === "relogin")
      expect(shared.status().stage === "relogin", "asks for a shared login that isn't needed")
    if (event.type !== "token" || event.token === null) return
    const { token } = event
    const owner = this.#ownerOf(refreshTokenOf(token.accessToken))
    const before = this.#seen.get(device)
    this.#seen.set(device, { ...token, isStandby: owner !== undefined })
    expect((owner ?? device) === device, "serves another device's standby login")
    // A token is announced once more when it is found to be dead.
    if (token.isDead === true && before !== undefined && isSameVersion(before, token)) return
    if (before !== undefined && (before.isStandby || owner !== undefined))
      expect(isOlder(before, token), "the token's version didn't rise")
    if (owner === undefined) return
    const { cause, epoch, quorum, stage, suspects } = shared.status()
    expect(token.epoch >= epoch, "serves a standby login of an earlier shared login")
    if (before?.isStandby === true) return
    expect(isValid(token, clock), "switched to an expired token")
    const awaitsMember = suspects.length > 0 || cause === "holder_away"
    const couldRefresh = quorum && !awaitsMember && stage !== "relogin"
    expect(!couldRefresh || this.#creating.has(device), "switched although the cluster can refresh")
  }

  #ownerOf(refreshToken: string): Device | undefined {
    return this.#owners.get(this.#world().server.familyOf(refreshToken) ?? -1)
  }
}
