/**
 * After a failed connection to the authorization server, a member retries only the connection, and
 * asks for the refresh lock when that succeeds. A connection carries no token and costs no log
 * entry, so it can be tried every few seconds while a caller waits.
 */

import { type Random, randomBetween } from "../../base/random.ts"
import type { CauseCode } from "../../oauth/types.ts"
import { unreachableHostOf } from "../causes.ts"
import { isStorageWitness } from "../state/member-id.ts"
import { ORDER_SEND_TIMEOUT_MS } from "../timings.ts"
import type { ClockReadings, ClusterState } from "../types.ts"
import { backoffMs } from "./retry-times.ts"
import type { PlannerView, StepOutput } from "./step-output.ts"

/** The time from one attempt to connect to the next while a caller waits, in ms. */
export const AWAITED_PAUSE_MS = [2_000, 4_000] as const
/** If a resend couldn't be sent, it is tried again after this time and the usual backoff, in ms. */
export const RESEND_RETRY_MS = 5_000
/** A caller counts as waiting for this long after its demand, in ms. It repeats that in time. */
const AWAITED_MS = 16_000
/** Without a storage witness a lock is cheap, and the backoff between this many is short. */
const ATTEMPTS_WITH_LOCK = 3

/**
 * Returns from when a waiting caller's demand causes another attempt that needs no new lock.
 * Infinity if the last one didn't fail to connect, so that its backoff stays.
 */
export function reconnectFromMs(cause: CauseCode, failedAtMs: number): number {
  return unreachableHostOf(cause) === null ? Infinity : failedAtMs + AWAITED_PAUSE_MS[0]
}

export class ConnectionRetry {
  readonly #random: Random
  readonly #isEnabled: boolean
  /** When the attempt in progress began. Null if there is none. */
  #connectingSinceMs: number | null = null
  #next = { awaitedMs: -Infinity, otherwiseMs: -Infinity }
  #failures = 0
  #awaitedUntilMs = -Infinity
  /** True if a connection has succeeded since the log's last failure. */
  #isReached = false
  /** True if a request has failed after a connection, and no connection has failed since. */
  #wasMisleading = false

  constructor(random: Random, isEnabled: boolean) {
    this.#random = random
    this.#isEnabled = isEnabled
  }

  /** True if a connection has to succeed before the next refresh lock. */
  applies({ failures, lastFailure, lock, members }: ClusterState): boolean {
    if (!this.#isEnabled || lock !== null || unreachableHostOf(lastFailure) === null) return false
    return failures >= ATTEMPTS_WITH_LOCK || members.some(({ id }) => isStorageWitness(id))
  }

  /** True if the backoff between two locks doesn't count, because the connection decides. */
  replacesBackoff(state: ClusterState, at: ClockReadings): boolean {
    return this.applies(state) && this.isAwaited(at) && !(this.#isReached && this.#wasMisleading)
  }

  isAwaited(at: ClockReadings): boolean {
    return at.now < this.#awaitedUntilMs
  }

  /** When the next attempt to connect begins at the latest. -Infinity if none is needed. */
  nextMs(state: ClusterState, at: ClockReadings): number {
    if (this.#isReached || !this.applies(state)) return -Infinity
    if (this.#connectingSinceMs !== null) return this.#connectingSinceMs + ORDER_SEND_TIMEOUT_MS
    return this.isAwaited(at) ? this.#next.awaitedMs : this.#next.otherwiseMs
  }

  /** Returns true if the refresh lock has to wait, and plans the next attempt to connect. */
  delaysLock({ at, state }: PlannerView, output: StepOutput): boolean {
    if (this.#isReached || !this.applies(state)) return false
    if (this.#connectingSinceMs !== null) return true
    const nextMs = this.nextMs(state, at)
    if (nextMs > at.now) output.wakeAt(nextMs)
    else {
      this.#connectingSinceMs = at.now
      output.add({ type: "connect" })
    }
    return true
  }

  /** A caller waits, here or on another member. */
  awaited(at: ClockReadings): void {
    this.#awaitedUntilMs = at.now + AWAITED_MS
  }

  endPause(): void {
    this.#next = { awaitedMs: -Infinity, otherwiseMs: -Infinity }
  }

  /** This member's request wasn't sent, so there is no point in connecting again at once. */
  requestFailed(at: ClockReadings): void {
    const nextMs = at.now + AWAITED_PAUSE_MS[0]
    this.#next = { awaitedMs: nextMs, otherwiseMs: nextMs }
  }

  #pauseFrom(startedMs: number): void {
    this.#failures += 1
    const awaitedMs = startedMs + randomBetween(this.#random, ...AWAITED_PAUSE_MS)
    const backedOffMs = startedMs + backoffMs(this.#failures, this.#random)
    this.#next = { awaitedMs, otherwiseMs: Math.max(awaitedMs, backedOffMs) }
  }

  /**
   * A failure of another kind, such as a bad certificate, counts as a connection. The attempt under
   * the lock then brings the new cause into the log.
   *
   * @param failure null if the connection was made.
   */
  ended(failure: CauseCode | null, { at, state }: PlannerView): void {
    const startedMs = this.#connectingSinceMs ?? at.now
    this.#connectingSinceMs = null
    if (!this.applies(state)) return
    this.#isReached = unreachableHostOf(failure) !== unreachableHostOf(state.lastFailure)
    if (this.#isReached) return
    this.#wasMisleading = false
    this.#pauseFrom(startedMs)
  }

  stateChanged(before: ClusterState, after: ClusterState): void {
    if (before.pair !== after.pair) {
      this.#isReached = this.#wasMisleading = false
      this.#failures = 0
      this.endPause()
    } else if (after.failures > before.failures) {
      this.#wasMisleading ||= this.#isReached
      this.#isReached = false
    }
  }
}
