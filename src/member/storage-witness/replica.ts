/**
 * The Raft node of a storage witness, from one read of its object until a write fails. Its disk is
 * in memory, and its only peer is the device that runs it. It does no I/O and sets no timer: it
 * responds to the device, and the caller decides when those responses may leave.
 *
 * It has no state machine. It takes its snapshots from the device, which has applied the same log.
 */

import type { Random } from "../../core/base/random.ts"
import type { Clock } from "../../core/ports/clock.ts"
import { applyWrite } from "../../core/raft/durability.ts"
import { RaftCore } from "../../core/raft/raft.ts"
import type { Config, Input, RaftMessage, RaftStatus, Snapshot } from "../../core/raft/types.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { WitnessImage } from "../../io/wire/witness-object.ts"
import type { Departures } from "../raft/departures.ts"
import type { MemberOptions, RaftTiming } from "../types.ts"

export interface ReplicaOptions {
  readonly clock: Clock
  readonly departures: Pick<Departures, "mayAppend">
  readonly raft: RaftTiming
  readonly random: Random
  /** The device that runs the witness. */
  readonly self: MemberId
}

type ReplicaState = Pick<WitnessImage, "disk" | "ledTerm">

/** The state to write, and the messages that may leave once it is in the object. */
export interface Output {
  /** Null if the object already has everything that the messages promise. */
  readonly state: ReplicaState | null
  readonly messages: readonly RaftMessage[]
}

export class Replica {
  readonly id: MemberId
  /** The end of the log when the object was read. */
  readonly loadedIndex: number
  readonly #device: MemberId
  readonly #clock: MemberOptions["clock"]
  readonly #core: RaftCore
  readonly #outbox: RaftMessage[] = []
  #state: ReplicaState
  #hasPromises = false

  /** @throws InvariantError if no Raft node can have written the image. */
  constructor(
    { disk, ledTerm, witness }: WitnessImage,
    { clock, departures, raft, random, self }: ReplicaOptions,
  ) {
    this.id = witness
    this.#device = self
    this.#clock = clock
    this.#state = { disk, ledTerm }
    const mayAppend = (data: Uint8Array, config: Config): boolean =>
      departures.mayAppend(data, config, this.#state.disk)
    this.#core = RaftCore.open(disk, { ...raft, mayAppend, self: witness }, random, clock.nowMs())
    const { config, lastIndex } = this.status
    this.loadedIndex = lastIndex
    // With a learner it could commit nothing, but would collect that device's proposals.
    // Without a snapshot it knows of no commit, so it would have nothing to send to the device.
    if (ledTerm === disk.hard.term && disk.snapshot.index > 0 && config.voters.includes(self))
      this.#step({ type: "resume-leading" })
  }

  get status(): RaftStatus {
    return this.#core.status(this.#clock.nowMs())
  }

  /** @param mayLead true if the witness should lead rather than the device. */
  receive(message: RaftMessage, mayLead: boolean): void {
    // A device that hands its leadership over is about to stop, and the witness stops with it.
    if (message.type === "timeout-now") return
    const from = this.#device
    if (
      message.type === "vote" &&
      message.pre &&
      mayLead &&
      this.campaign({ ...message, term: message.term - 1 })
    )
      return
    // There are no heartbeats that would repeat a message which the device has dropped.
    if (message.type === "vote" || message.type === "call")
      this.#step({ type: "peer", id: from, up: true })
    this.#step({ type: "message", from, message })
  }

  /**
   * Starts an election if the witness can win it with the device's vote, and doesn't lead already.
   * A witness that leads stays the leader when another device loads it, which saves the writes of
   * an election at each change of device. Its election also succeeds however slow the storage is.
   */
  campaign(device: Pick<RaftStatus, "lastIndex" | "lastTerm" | "term">): boolean {
    const { config, lastIndex, lastTerm, role, term } = this.status
    if (role === "leader" && device.term <= term) return false
    // The device hasn't received the request for its vote yet.
    if (role === "candidate" && device.term < term) return true
    const isCurrent =
      lastTerm > device.lastTerm || (lastTerm === device.lastTerm && lastIndex >= device.lastIndex)
    if (!isCurrent || !this.bothVoteIn(config)) return false
    const message = { type: "timeout-now", term: Math.max(term, device.term) } as const
    this.#step({ type: "message", from: this.#device, message })
    return true
  }

  bothVoteIn({ voters }: Config): boolean {
    return voters.includes(this.id) && voters.includes(this.#device)
  }

  /** Rejects a proposal that this node hasn't received. */
  reject(id: string): void {
    this.#outbox.push({ type: "forward-response", term: this.status.term, id, accepted: false })
  }

  transferToDevice(): void {
    this.#step({ type: "transfer", to: this.#device })
  }

  /**
   * Replaces the start of the log by the device's snapshot, if that is known to be committed here.
   */
  compact({ data, index, term }: Snapshot): void {
    const { applied, snapshotIndex } = this.status
    if (index > snapshotIndex && index <= applied && this.#core.holds(index, term))
      this.#step({ type: "compact", index, data })
  }

  get hasPromises(): boolean {
    return this.#hasPromises
  }

  takeOutput(): Output {
    const state = this.#hasPromises ? this.#state : null
    this.#hasPromises = false
    return { state, messages: this.#outbox.splice(0) }
  }

  #step(input: Input): void {
    const { send, write } = this.#core.step(input, this.#clock.nowMs())
    for (const { message, to } of send) if (to === this.#device) this.#outbox.push(message)
    if (write === null) return
    const { role, term } = this.status
    const ledTerm = role === "leader" ? term : this.#state.ledTerm
    this.#state = { disk: applyWrite(this.#state.disk, write), ledTerm }
    // A compaction promises nothing, so it waits for the next write.
    this.#hasPromises ||= input.type !== "compact"
    this.#step({ type: "written", seq: write.seq })
  }
}

/**
 * Returns a message that promises nothing new, and keeps the device from starting an election while
 * a write is in progress. Null if the stored state allows none.
 */
export function keepAlive({ disk, ledTerm }: ReplicaState, device: RaftStatus): RaftMessage | null {
  const { term } = disk.hard
  if (device.term !== term) return null
  if (device.role === "leader")
    return { type: "append-response", term, ok: true, index: 0, hintTerm: 0, refused: 0 }
  return ledTerm === term
    ? { type: "append", term, prevIndex: 0, prevTerm: 0, entries: [], commit: 0 }
    : null
}
