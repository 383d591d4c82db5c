/** Applies the rule of `core/status/wait.ts` to the statuses that one session gets. */

import type { Clock } from "../../core/ports/clock.ts"
import type { ClusterStatus } from "../../core/ports/coordinator.ts"
import { permanentFailureOf } from "../../core/status/fail-fast.ts"
import type { StageCause } from "../../core/status/stage.ts"
import {
  EXPLAIN_MS,
  isInTrouble,
  mayPassByItself,
  SILENT_MS,
  statusAfter,
  untilNextPhaseMs,
  WaitTimer,
} from "../../core/status/wait.ts"

/** Each election and each start of a member has one of these causes for a moment. */
const GAPS: ReadonlySet<StageCause> = new Set(["no_quorum", "starting", "host_lost"])

export class UserStatus {
  /** When time alone changes the last result, on the monotonic clock. */
  changesAtMs: number = Infinity
  readonly #clock: Clock
  readonly #wait: WaitTimer
  readonly #gap: WaitTimer
  #last: ClusterStatus | null = null
  /** True from a gap until the member has more than an old rejection to report. */
  #isCatchingUp = false

  /** Until when a wait outlasts the loss of the primary process, on the monotonic clock. */
  #handoverEndsMs: number | null = null

  constructor(clock: Clock) {
    this.#clock = clock
    this.#wait = new WaitTimer(clock)
    this.#gap = new WaitTimer(clock)
  }

  /** @param callMs how long a call of this session has waited. The member may hear of it later. */
  of(reported: ClusterStatus, callMs: number = 0): ClusterStatus {
    this.changesAtMs = Infinity
    // Without a primary process, nothing can end the wait that the user already sees.
    const goesOn = reported.cause === "host_lost" && this.#last?.stage === "connecting"
    const status: ClusterStatus = goesOn ? { ...reported, stage: "connecting" } : reported
    const isHandover = this.#isHandover(reported, goesOn ? EXPLAIN_MS : SILENT_MS)
    this.#last = this.#staged({ ...status, cause: this.#steadyCause(status) }, callMs, isHandover)
    return this.#last
  }

  #staged(status: ClusterStatus, callMs: number, isHandover: boolean): ClusterStatus {
    const { noQuorumSince = -Infinity, quorum, stage, waitingSince = Infinity } = status
    const isOldRejection =
      (this.#isCatchingUp && this.#retriesRejection(status)) || this.#revivesRejection(status)
    this.#isCatchingUp = isOldRejection || GAPS.has(status.cause)
    if (!isInTrouble(status)) {
      if ((stage === "ready" && !isHandover) || this.#last?.stage === "relogin") this.#wait.stop()
      if (stage === "refreshing") this.#wait.run()
      return status
    }
    const wallMs = this.#clock.wallMs()
    // The member knows of callers in other processes, and this session of a missing member.
    const totalMs = Math.max(this.#wait.runFrom(callMs), wallMs - waitingSince)
    if (stage === "relogin" && quorum) return status
    // Devices that were there a moment ago aren't lost, however long the wait has been.
    const waitedMs = Math.min(totalMs, Math.max(wallMs - noQuorumSince, EXPLAIN_MS))
    this.#changesIn(untilNextPhaseMs(waitedMs))
    // A gateway has applied the rule too, but may be gone since.
    const { waitLength: _, ...facts } = status
    const cause = isOldRejection && waitedMs < EXPLAIN_MS ? "token_pending" : status.cause
    return statusAfter({ ...facts, cause }, waitedMs)
  }

  /** A rejected token looks usable until the next primary process has heard of the caller. */
  #isHandover({ cause, stage }: ClusterStatus, withinMs: number): boolean {
    const nowMs = this.#clock.nowMs()
    if (nowMs >= (this.#handoverEndsMs ?? Infinity)) this.#wait.stop()
    if (stage !== "ready" || !GAPS.has(cause) || !this.#wait.isRunning) this.#handoverEndsMs = null
    else if (cause === "host_lost") this.#handoverEndsMs ??= nowMs + withinMs
    return this.#handoverEndsMs !== null
  }

  /** A rejection in the log isn't certain any more if the next attempt is due. */
  #retriesRejection(status: ClusterStatus): boolean {
    const { cause, holder, inDoubtSince, nextAttemptAt, stage, storageWitness } = status
    // While the request for the lock is on its way, the status has neither a time nor a holder.
    const wasAsking = this.#last?.cause === "token_pending" && this.#last.holder === null
    const isAsking = wasAsking || storageWitness === "ok"
    const isSoon =
      nextAttemptAt === null ? isAsking : nextAttemptAt < this.#clock.wallMs() + EXPLAIN_MS
    const isDue = holder !== null || isSoon
    return (
      stage === "connecting" && isDue && inDoubtSince === null && permanentFailureOf(cause) !== null
    )
  }

  /** An idle device begins with the rejection that it last read from the storage, however old. */
  #revivesRejection({
    cause,
    holder,
    nextAttemptAt,
    stage,
    storageWitness,
  }: ClusterStatus): boolean {
    const wasWell = this.#last?.cause === null && this.#last.holder === null
    const isDue = nextAttemptAt === null || nextAttemptAt < this.#clock.wallMs() + SILENT_MS
    const isAsking = storageWitness === "ok" && holder === null && isDue
    return wasWell && isAsking && stage === "connecting" && permanentFailureOf(cause) !== null
  }

  /** A cause that the user is reading stays during a gap. */
  #steadyCause(status: ClusterStatus): StageCause {
    const { cause, stage, storageWitness } = status
    if (cause === "no_quorum" && storageWitness === "disk_full") return "store_full"
    if (!GAPS.has(cause)) this.#gap.stop()
    if (!GAPS.has(cause) || this.#last === null) return cause
    const { cause: shown, epoch, stage: before, waitLength } = this.#last
    // A member whose disk is full is opened again and again.
    const isFull = shown === "store_full"
    // A committer may wait eight seconds for the storage before it hands the profile over.
    const leftMs = (isFull || cause === "host_lost" ? EXPLAIN_MS : SILENT_MS) - this.#gap.run()
    const isShown = (before === "connecting" || before === "relogin") && waitLength !== "brief"
    // A quorum ends every other cause, but only a login ends a logout.
    const mayHold = shown === "logged_out" || (epoch === status.epoch && !status.quorum)
    const goesOn = isShown && stage === "connecting" && mayHold
    if (leftMs <= 0 || !(isFull || goesOn) || !mayPassByItself(status)) return cause
    this.#changesIn(leftMs)
    return shown
  }

  #changesIn(ms: number): void {
    this.changesAtMs = Math.min(this.changesAtMs, this.#clock.nowMs() + ms)
  }
}
