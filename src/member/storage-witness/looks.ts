/**
 * The callers that wait until the device has applied what the object of the storage witness holds.
 * Each committed entry is on a majority of the voters. If the device and the witness are one, a
 * read of the object therefore shows whether the device has missed an entry, and costs no write.
 */

import type { Clock } from "../../core/ports/clock.ts"
import type { WitnessRunnerView } from "./device-view.ts"
import type { Replica } from "./replica.ts"

/** How long a caller waits before it is told that a login is needed, in ms. */
const LOOK_MS = 5_000
/** How much longer it waits for entries that the read has shown, in ms. They need an election. */
const MISSED_ENTRIES_MS = 5_000

interface Look {
  /** How far the read is that this look needs. */
  read: "needed" | "running" | "done"
  /** True if the witness has entries that the device hasn't applied. */
  isBehind?: boolean
  /** True if a confirmation has seen a call to the storage succeed, so that it is only slow. */
  hasResponse?: boolean
  /** True if a quorum of devices would serve the caller as well. */
  readonly isConfirmation: boolean
  readonly end: (isCurrent: boolean) => void
}

export class Looks {
  readonly #clock: Clock
  readonly #open = new Set<Look>()
  /** When the read that is in progress began. Null if there is none. */
  #readingSinceMs: number | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get needsRead(): boolean {
    return [...this.#open].some(({ read }) => read === "needed")
  }

  get isReadOverdue(): boolean {
    return this.#clock.nowMs() >= (this.#readingSinceMs ?? Infinity) + LOOK_MS
  }

  /** See `StorageWitnessLink.confirm`. Only a read that begins after this call counts. */
  confirm(untilMs: number, behindUntilMs: number): Promise<boolean> {
    return this.#add({ read: "needed", isConfirmation: true }, untilMs, behindUntilMs)
  }

  /**
   * See `StorageWitnessLink.look`. A read in progress counts, and so does the time that it has
   * taken. A storage that hangs therefore doesn't delay one caller after another.
   *
   * @param copy what the device has of the object.
   */
  async look(copy: "fresh" | "old" | "unavailable"): Promise<void> {
    const sinceMs = this.#readingSinceMs
    if (sinceMs === null && copy === "unavailable") return
    const read = copy === "fresh" ? "done" : sinceMs === null ? "needed" : "running"
    const untilMs = (sinceMs ?? this.#clock.nowMs()) + LOOK_MS
    await this.#add({ read, isConfirmation: false }, untilMs, untilMs + MISSED_ENTRIES_MS)
  }

  readStarted(): void {
    this.#readingSinceMs = this.#clock.nowMs()
    for (const look of this.#open) if (look.read === "needed") look.read = "running"
  }

  readEnded(): void {
    this.#readingSinceMs = null
  }

  /** A read or a write has succeeded. */
  responded(): void {
    for (const look of this.#open) look.hasResponse = look.isConfirmation
  }

  /** The witness has the version of the object that was just read. */
  loaded(replica: Replica, device: WitnessRunnerView): void {
    this.responded()
    const served = [...this.#open].filter(({ read }) => read === "running")
    for (const look of served) look.read = "done"
    // An idle device wouldn't ask for the entries that it lacks.
    if (served.length > 0 && !device.hasAppliedLogOf(replica.status)) device.callLeader()
  }

  /** Called after each change of the device or the witness. */
  update(replica: Replica | undefined, device: WitnessRunnerView): void {
    for (const look of this.#open) {
      const { end, isConfirmation, read } = look
      // A confirmation's read may have to wait for the write that brings the entries.
      if (replica !== undefined && (read === "done" || isConfirmation))
        look.isBehind = device.raft.applied < replica.loadedIndex
      if (isConfirmation && device.hasQuorumWithoutWitness) end(false)
      else if (read !== "done" || replica === undefined) continue
      else if (device.hasAppliedLogOf(replica.status)) end(device.isMajorityWith(replica.id))
      // Without a leader among the two, neither can send the other its entries.
      else if (device.isAlone && !replica.bothVoteIn(replica.status.config)) end(false)
    }
  }

  /** The storage can't be used now. */
  fail(): void {
    for (const { end } of this.#open) end(false)
  }

  /** @param behindUntilMs replaces `untilMs` if the storage responds, or has shown entries that the device lacks. */
  #add(fields: Omit<Look, "end">, untilMs: number, behindUntilMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isCurrent: boolean): void => {
        cancel()
        this.#open.delete(look)
        resolve(isCurrent)
      }
      const look: Look = { ...fields, end }
      let cancel = this.#clock.timer(untilMs, () => {
        const isUnderWay = look.isBehind === true || look.hasResponse === true
        if (!isUnderWay || behindUntilMs <= untilMs) return end(false)
        cancel = this.#clock.timer(behindUntilMs, () => end(false))
      })
      this.#open.add(look)
    })
  }
}
