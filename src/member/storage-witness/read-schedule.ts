/** Decides when a device reads the object of the storage witness. An idle device doesn't. */

import type { MemberId } from "../../core/refresh/types.ts"
import type { MemberOptions } from "../types.ts"
import type { WitnessRunnerView } from "./device-view.ts"

/** A caller counts as waiting for this long after its demand, in ms. */
const WANTED_MS = 30_000
/**
 * For this long after a read or write, the witness may confirm that the device is current, in ms.
 */
const FRESH_MS = 5_000
/** How often a device reads while it may resend a refresh token, in ms. */
const IN_DOUBT_READ_MS = 10_000
/** The backoff between two reads, in ms. */
const BACKOFF_MS = { min: 1_000, max: 300_000 }

export class ReadSchedule {
  readonly #clock: MemberOptions["clock"]
  /** The witness that was a member at the last read. */
  #readFor: MemberId | null = null
  #mustRead = true
  /** When the copy was last known to be the object's newest version. */
  #confirmedAtMs = -Infinity
  #fromMs = -Infinity
  #backoffMs = BACKOFF_MS.min
  #wantedUntilMs = -Infinity

  constructor(clock: MemberOptions["clock"]) {
    this.#clock = clock
  }

  /** True if the copy of the object can't be trusted at all, as after a sleep. */
  get mustRead(): boolean {
    return this.#mustRead
  }

  get isFresh(): boolean {
    return this.#clock.nowMs() - this.#confirmedAtMs < FRESH_MS
  }

  /**
   * Returns when the next read is due, or Infinity.
   *
   * @param isLoaded true if the device has a copy of the object.
   */
  dueAtMs(device: WitnessRunnerView, isLoaded: boolean): number {
    const atMs = this.#needsRead(device, isLoaded) ? this.#fromMs : Infinity
    // A resend needs no write, so nothing else would show that another device has taken over.
    const isInDoubt = isLoaded && device.mayResendAlone
    return isInDoubt ? Math.min(atMs, this.#confirmedAtMs + IN_DOUBT_READ_MS) : atMs
  }

  /** A caller waits for a token or a command, or a peer needs a leader. */
  wanted(): void {
    const nowMs = this.#clock.nowMs()
    if (nowMs > this.#wantedUntilMs) this.resetBackoff()
    this.#wantedUntilMs = nowMs + WANTED_MS
  }

  woke(): void {
    this.#mustRead = true
    this.resetBackoff()
  }

  /** Another device has written the object, so it is read at once. */
  overtaken(): void {
    this.#mustRead = true
    this.#fromMs = -Infinity
  }

  /** A read or a write has shown which version of the object is the newest. */
  confirmed(): void {
    this.#confirmedAtMs = this.#clock.nowMs()
  }

  /** @param witness the storage witness that is a member now. */
  readStarted(witness: MemberId | null): void {
    this.#mustRead = false
    if (witness !== this.#readFor) this.resetBackoff()
    this.#readFor = witness
  }

  readEnded(): void {
    this.#fromMs = this.#clock.nowMs() + this.#backoffMs
    this.#backoffMs = Math.min(1.5 * this.#backoffMs, BACKOFF_MS.max)
  }

  resetBackoff(): void {
    this.#backoffMs = BACKOFF_MS.min
    this.#fromMs = Math.min(this.#fromMs, this.#clock.nowMs())
  }

  /** An idle device never reads, unless the cluster has got a witness that it hasn't loaded. */
  #needsRead(device: WitnessRunnerView, isLoaded: boolean): boolean {
    const isWanted = this.#clock.nowMs() < this.#wantedUntilMs
    if (this.#mustRead) return true
    if (isLoaded) return isWanted && device.waitsForAbsentDevice
    // Another device writes the first object of a witness a moment after its admission.
    const isAwaited = device.witness !== null && !device.hasVotingWitness
    const looksAgain = isAwaited && this.#backoffMs < WANTED_MS
    return isWanted || looksAgain || device.needsQuorum || device.witness !== this.#readFor
  }
}
