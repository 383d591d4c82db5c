/**
 * What one login knows about the failures of its store. Decides which failure is reported, when the
 * record is read again after one, and whether the planner may propose entries. `write-backoff.ts`
 * decides when a write is repeated.
 */

import { isQuorateError, QuorateError } from "#base/errors"
import { withTimeoutOrNull } from "#base/wait"
import type { PlannerInput } from "#internal/core/refresh/planner/types"
import { Confirmation } from "#internal/member/raft/confirmation"
import { isRefusedWrite } from "../stores/errors.ts"
import { FLEET_MEMBER } from "./compare-records.ts"
import type { RecordRereadTimer } from "./read-again.ts"
import type { RecordLog } from "./record-log.ts"
import type { FleetParts } from "./types.ts"
import { WriteBackoff } from "./write-backoff.ts"

/**
 * Read a changed record this many times while the store fails. After that, wait until the store
 * reports that it is back.
 */
const READS_WHILE_FAILING = 6

interface StoreHealthOptions extends Pick<FleetParts, "clock" | "log" | "random"> {
  readonly record: Pick<RecordLog, "read">
  readonly readAgain: RecordRereadTimer
  readonly decide: (input: PlannerInput) => void
  /** True while callers must not get a pair that the store lacks. */
  readonly isWithholding: () => boolean
  /** The store's health has changed. The login then calls {@link StoreHealth.updateLeader}. */
  readonly changed: () => void
  /** Ends the commands in progress with an error that waiting can't fix. */
  readonly failCommands: (error: QuorateError) => void
}

export class StoreHealth {
  /** True if the last request to the store succeeded. */
  isReached = false
  /** True if the planner may propose entries. */
  hasLeader = false
  readonly #options: StoreHealthOptions
  readonly #backoff: WriteBackoff
  #writesInProgress = 0
  #readsLeft = 0
  #answersReads = false
  #trouble: unknown = null
  #lastRefusal: QuorateError | null = null

  constructor(options: StoreHealthOptions) {
    this.#options = options
    this.#backoff = new WriteBackoff({
      ...options,
      read: () => this.read(),
      isWriting: () => this.#writesInProgress > 0,
      changed: () => {
        options.changed()
        // If the store can't be read now, this plans the next read.
        options.decide({ type: "wake" })
      },
    })
  }

  /** Why the record can't be read or written. Null if it can. */
  get failure(): unknown {
    return this.#trouble ?? this.#backoff.error
  }

  /** True if the store responds, and no failed write waits to be repeated. */
  get isHealthy(): boolean {
    return this.isReached && this.#backoff.error === null
  }

  /** True if the last write has failed, although the store answers reads. */
  get failsOnlyWrites(): boolean {
    return this.#answersReads && this.#backoff.error !== null
  }

  /** True between two attempts to write. */
  get isPausing(): boolean {
    return this.#backoff.isPausing
  }

  /**
   * Returns the store's own error, if the status is due to a write that it has rejected.
   *
   * @param lastFailure the cause of the last failed refresh, according to the record.
   */
  refusal(lastFailure: string | null): QuorateError | null {
    const { failure } = this
    if (failure !== null) return isRefusedWrite(failure) ? failure : null
    // The store may accept the record, but not the write that secures a refresh lock.
    return lastFailure === this.#lastRefusal?.statusCause ? this.#lastRefusal : null
  }

  /** @throws QuorateError the last failure, if waiting can't fix it. */
  throwIfPermanent(): void {
    if (isPermanent(this.#trouble)) throw this.#trouble
  }

  /** Reads the record. Never rejects. */
  async read(): Promise<void> {
    try {
      await this.#options.record.read()
      this.#readsLeft = 0
    } catch (error) {
      this.failed(error)
      // Try again, because this process may be the only one that knows what the store has
      // forgotten.
      if (this.#readsLeft > 0 && !this.isPausing) this.#options.readAgain.later("away")
      this.#readsLeft -= 1
    }
  }

  /** The store is the quorum of a fleet, and each read brings the whole record. */
  confirm(withinMs: number): Promise<Confirmation> {
    const { clock } = this.#options
    return Confirmation.ask(clock, async () => {
      const isReached = this.read().then(() => this.isReached)
      return (await withTimeoutOrNull(clock, withinMs, isReached)) === true
    })
  }

  /** An earlier failure stays in the status until this write is over. */
  async whileWriting(write: () => Promise<void>): Promise<void> {
    this.#writesInProgress += 1
    await write()
    this.#writesInProgress -= 1
  }

  /** The record may have changed, so a read that fails is repeated. */
  recordChanged(): void {
    this.#readsLeft = READS_WHILE_FAILING
  }

  reached(): void {
    if (this.isReached) return
    this.isReached = true
    this.#answersReads = true
    this.#trouble = null
    this.#options.readAgain.somethingChanged()
    this.#options.changed()
  }

  /** Ends the backoff. The planner learns that with the next {@link updateLeader}. */
  written(): void {
    this.#backoff.reset()
  }

  failed(error: unknown, isWrite: boolean = isRefusedWrite(error)): void {
    const event = isRefusedWrite(error) ? "the store rejects writes" : "the store is unreachable"
    if (this.failure === null) this.#options.log?.info(event, { error })
    this.#trouble = error
    if (isRefusedWrite(error)) this.#lastRefusal = error
    if (isWrite) this.#backoff.failed(error)
    if (isPermanent(error)) this.#options.failCommands(error)
    this.isReached = false
    this.#answersReads = isWrite
    this.#options.changed()
  }

  /** The login has stopped because of this error. */
  loginFailed(error: unknown): void {
    this.#trouble = error
  }

  /**
   * Between two attempts to write, the planner acts as without a store: it proposes nothing, and
   * after a while it gives callers the pair that isn't saved yet. To withhold that pair, the
   * planner keeps its leader, and the login rejects its proposals until the pause is over.
   */
  updateLeader(): void {
    const { decide, isWithholding } = this.#options
    const hasLeader = (this.isReached && !this.isPausing) || isWithholding()
    if (hasLeader === this.hasLeader) return
    this.hasLeader = hasLeader
    decide({ type: "leader", leader: hasLeader ? FLEET_MEMBER : null })
    if (hasLeader) decide({ type: "caught-up" })
  }

  /** Repeats a failed write now. If it fails again, the backoff goes on. */
  skipPause(): void {
    this.#backoff.skipPause()
  }

  /** Gives callers the pair that isn't saved yet, at once. */
  actAlone(): void {
    this.hasLeader = false
    this.#options.decide({ type: "leader", leader: null, isAlone: true })
  }

  stop(): void {
    this.#backoff.stop()
  }
}

function isPermanent(error: unknown): error is QuorateError {
  return isQuorateError(error) && error.kind !== "retryable"
}

/** The error of a command whose entry the store has neither accepted nor rejected in time. */
export function storeUnreachable(): QuorateError {
  const message = "the store that keeps the login did not respond within 30 s"
  return new QuorateError("STORE_UNREACHABLE", "retryable", message, {
    hint: "check the store and the network",
    statusCause: "store_unreachable",
  })
}
