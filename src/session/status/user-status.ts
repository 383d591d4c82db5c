/** Applies the rule of `core/status/wait.ts` to the statuses that one session gets. */

import type { Clock } from "../../core/ports/clock.ts"
import type { ClusterStatus } from "../../core/ports/coordinator.ts"
import {
  EXPLAIN_MS,
  isInTrouble,
  mayPassByItself,
  statusAfter,
  untilNextPhaseMs,
  WaitTimer,
} from "../../core/status/wait.ts"

export class UserStatus {
  /** When time alone changes the last result, on the monotonic clock. */
  changesAtMs: number = Infinity
  readonly #clock: Clock
  readonly #wait: WaitTimer
  #diskFullUntilMs = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
    this.#wait = new WaitTimer(clock)
  }

  of(reported: ClusterStatus): ClusterStatus {
    this.changesAtMs = Infinity
    const status = this.#withFullDisk(reported)
    const { quorum, stage, waitingSince = Infinity } = status
    const isAtRest = stage === "relogin" ? quorum : stage === "ready" && !isInTrouble(status)
    if (isAtRest) this.#wait.stop()
    // No caller may be waiting for the next attempt.
    if (isAtRest || stage === "retrying") return status
    // The member knows of callers in other processes, and this session of a missing member.
    const waitedMs = Math.max(this.#wait.run(), this.#clock.wallMs() - waitingSince)
    if (!isInTrouble(status)) return status
    this.changesAtMs = Math.min(this.changesAtMs, this.#clock.nowMs() + untilNextPhaseMs(waitedMs))
    // A gateway has applied the rule too, but may be gone since.
    const { waitLength: _, ...facts } = status
    return statusAfter(facts, waitedMs)
  }

  /** A member whose disk is full is opened again and again, and lacks its quorum each time. */
  #withFullDisk(status: ClusterStatus): ClusterStatus {
    if (status.cause === "no_quorum" && status.storageWitness === "disk_full")
      return this.#withFullDisk({ ...status, cause: "store_full" })
    const nowMs = this.#clock.nowMs()
    if (status.cause === "store_full") this.#diskFullUntilMs = nowMs + EXPLAIN_MS
    else if (status.quorum) this.#diskFullUntilMs = -Infinity
    if (nowMs >= this.#diskFullUntilMs || !mayPassByItself(status)) return status
    this.changesAtMs = this.#diskFullUntilMs
    return { ...status, cause: "store_full" }
  }
}
