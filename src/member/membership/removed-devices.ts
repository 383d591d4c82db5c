/**
 * Tells devices that were removed while they were away. Until it is told, such a device keeps its
 * standby login. It may be unable to connect out, and this member may have no other reason to
 * listen, so this member listens for it and calls it.
 *
 * The device may never come back. So it is called a few times after the removal, a start and a
 * sleep, and otherwise only together with a refresh or a logout. An idle member sends nothing.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { PeerAddress, Transport } from "../../core/ports/transport.ts"
import { isStorageWitness, publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import {
  findMemberWithSameKey,
  isFullMember,
  MEMBERS_MAX,
} from "../../core/refresh/state/members.ts"
import type { ClusterState, MemberId } from "../../core/refresh/types.ts"
import { readAuditLine } from "../../io/wire/signed.ts"
import type { AddressBook } from "../raft/address-book.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { MemberStore } from "../store.ts"

export interface RemovedDevicesOptions {
  readonly addressBook: AddressBook
  readonly clock: Clock
  readonly isShortLived: boolean | undefined
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly storage: MemberStore
  readonly transport: Transport
}

interface RemovedDevice extends PeerAddress {
  /** When this member learned of the removal, in ms since 1970. */
  readonly sinceMs: number
  /** The record stays, because a start may apply the removal again. */
  readonly isTold: boolean
}

/** Give up after this time, in ms. The device is still told if it calls a member that listens. */
const LIFE_MS = 30 * 86_400_000
/** The first backoff between two calls, in ms. It doubles each time. */
const BACKOFF_MS = 1_000
/** The calls of one series, which takes 8.5 minutes. */
const CALLS_MAX = 10

export class RemovedDevices {
  readonly #options: RemovedDevicesOptions
  #devices: readonly RemovedDevice[]
  #state: ClusterState
  #isRunning = false
  #cancel: () => void = () => {}

  constructor(options: RemovedDevicesOptions) {
    this.#options = options
    this.#state = options.stateMachine.state
    const text = Buffer.from(options.storage.readBlob("removed-devices") ?? []).toString("utf8")
    this.#devices = tryOrNull(() => JSON.parse(text) as readonly RemovedDevice[]) ?? []
  }

  start(): void {
    // A short command exits before the network has loaded.
    this.#isRunning = this.#options.isShortLived !== true
    this.callRepeatedly()
  }

  stop(): void {
    this.#isRunning = false
    this.#cancel()
  }

  /** Starts a series of calls. */
  callRepeatedly(calls = 0): void {
    const { clock } = this.#options
    this.#cancel()
    if (!this.#call() || calls + 1 >= CALLS_MAX) return
    const atMs = clock.nowMs() + BACKOFF_MS * 2 ** calls
    this.#cancel = clock.timer(atMs, () => this.callRepeatedly(calls + 1))
  }

  /** Called after each batch of inputs to the log. */
  batchDone(): void {
    const [before, state] = [this.#state, this.#options.stateMachine.state]
    this.#state = state
    // A new member reads old removals, of devices that don't know it.
    const gone =
      before.members === state.members ||
      findMemberWithSameKey(before, this.#options.self) === undefined
        ? []
        : before.members.filter(({ id }) => findMemberWithSameKey(state, id) === undefined)
    if (gone.length === 0) {
      if (before.pair !== state.pair) this.#call()
      return
    }
    const { addressBook, clock } = this.#options
    const added = gone
      .filter(({ id }) => !isStorageWitness(id))
      .filter(({ id }) => !this.#devices.some((known) => known.id === id) && !hasLeft(state, id))
      .map(({ addresses = [], id }) => ({
        id,
        addresses: [...new Set([...(addressBook.contactOf(id)?.addresses ?? []), ...addresses])],
        sinceMs: clock.wallMs(),
        isTold: false,
      }))
    if (added.length > 0) this.#write([...this.#devices, ...added])
    this.callRepeatedly()
  }

  /** The device has received the notice of its removal. */
  told(id: MemberId): void {
    const isNews = (one: RemovedDevice): boolean =>
      !one.isTold && publicKeyFromMemberId(one.id) === publicKeyFromMemberId(id)
    if (!this.#devices.some(isNews)) return
    this.#write(this.#devices.map((one) => (isNews(one) ? { ...one, isTold: true } : one)))
  }

  /** @returns false if there is no device to call. */
  #call(): boolean {
    const { self, stateMachine, transport } = this.#options
    const { state } = stateMachine
    const untold = this.#devices.filter(
      (one) =>
        !one.isTold && !this.#isTooOld(one) && findMemberWithSameKey(state, one.id) === undefined,
    )
    // Only a full member is believed.
    if (untold.length === 0 || !this.#isRunning || !isFullMember(state, self)) return false
    transport.callRemoved?.(untold.map(({ addresses, id }) => ({ id, addresses })))
    return transport.callRemoved !== undefined
  }

  #isTooOld({ sinceMs }: RemovedDevice): boolean {
    return this.#options.clock.wallMs() - sinceMs > LIFE_MS
  }

  #write(devices: readonly RemovedDevice[]): void {
    this.#devices = devices.filter((one) => !this.#isTooOld(one)).slice(-MEMBERS_MAX)
    const bytes = Buffer.from(JSON.stringify(this.#devices), "utf8")
    this.#options.storage.writeBlobEventually("removed-devices", bytes)
  }
}

/** True if the member removed itself. The line then names only its author. */
function hasLeft({ auditLog }: ClusterState, id: MemberId): boolean {
  return auditLog.lines.some(({ text }) => {
    const line = text.startsWith('["remove"') ? readAuditLine(text) : null
    return line?.by === id && line.member === null
  })
}
