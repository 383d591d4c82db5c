/**
 * Decides what the user of one session sees. A wait is shown by its length (`core/status/wait.ts`),
 * and a banner gives way only to something that is certain or has lasted.
 *
 * For example, a caller has waited for a quorum for a minute. When the quorum is back, the member
 * passes through an old lock, an old failure and `ready` within a second, and then refreshes. The
 * user sees `no_quorum` until the token is there.
 */

import type { Clock } from "../../../core/ports/clock.ts"
import type { ClusterStatus } from "../../../core/ports/coordinator.ts"
import { isSameStage } from "../../../core/status/compare.ts"
import { isBanner, isInTrouble, type StageCause } from "../../../core/status/stage.ts"
import {
  EXPLAIN_MS,
  LONG_WAIT_MS,
  mayPassByItself,
  SILENT_MS,
  statusAfter,
  untilNextPhaseMs,
  WaitTimer,
} from "../../../core/status/wait.ts"

/** How long a problem that may pass has to last before it replaces a banner, in ms. */
const SETTLE_MS = 2_000
/** The same for the causes that each election and each start of a member has for a while. */
const GAP_MS: ReadonlyMap<StageCause, number> = new Map([
  ["no_quorum", SILENT_MS],
  ["starting", SILENT_MS],
  // A committer may wait eight seconds for the storage before it hands the profile over.
  ["host_lost", EXPLAIN_MS],
])
/** A member announces a lasting `relogin` within half of this time, in ms. */
const UNANNOUNCED_MS = 500

export class UserStatus {
  /** When time alone changes the last result, on the monotonic clock. */
  changesAtMs: number = Infinity
  readonly #clock: Clock
  readonly #explainsAtOnce: boolean
  readonly #wait: WaitTimer
  /** Runs while the user sees something other than what the coordinator reports. */
  readonly #delay: WaitTimer
  /** The calls of this session that wait for a token, the oldest first. */
  readonly #calls = new Set<WaitTimer>()
  #shown: ClusterStatus | null = null
  /** True if the last report was one for which {@link isStorageElecting} holds. */
  #wasElecting = false

  constructor(clock: Clock, explainsAtOnce: boolean = false) {
    this.#clock = clock
    this.#explainsAtOnce = explainsAtOnce
    this.#wait = new WaitTimer(clock)
    this.#delay = new WaitTimer(clock)
  }

  /** @returns the function that ends the call. */
  addCall(): () => void {
    const call = new WaitTimer(this.#clock)
    call.run()
    this.#calls.add(call)
    return () => this.#calls.delete(call)
  }

  /** The profile has another cluster, so no banner of the old one may stay. */
  startOver(): void {
    this.#shown = null
    this.#wait.stop()
    this.#delay.stop()
  }

  /** Returns what the user sees from now on. */
  of(reported: ClusterStatus): ClusterStatus {
    this.changesAtMs = Infinity
    const [oldest] = this.#calls
    const callMs = oldest?.run() ?? -Infinity
    if (callMs < SILENT_MS) this.#changesIn(SILENT_MS - callMs)
    if (this.#explainsAtOnce) this.#delay.stop()
    this.#shown = this.#explainsAtOnce
      ? reported
      : this.#staged(this.#steady(this.#withOwnFacts(reported, callMs)), callMs)
    return this.#shown
  }

  /**
   * Like {@link of}, for a status that the coordinator hasn't announced and no caller has asked
   * for. Its `relogin` isn't certain, because a member that catches up passes through old logouts.
   */
  ofUnannounced(reported: ClusterStatus): ClusterStatus {
    const shown = this.#shown ?? reported
    this.changesAtMs = Infinity
    const isNewEnd = reported.stage === "relogin" && shown.stage !== "relogin"
    return isNewEnd && this.#delaysFor(UNANNOUNCED_MS) ? shown : this.of(reported)
  }

  /**
   * A member only infers that callers wait (`member/login/waiting-callers.ts`), and the next
   * primary process doesn't know it at first. So neither can end a wait by saying `ready`.
   */
  #withOwnFacts(reported: ClusterStatus, callMs: number): ClusterStatus {
    const isFull = reported.cause === "no_quorum" && reported.storageWitness === "disk_full"
    const cause = isFull ? "store_full" : reported.cause
    const waits = callMs >= SILENT_MS || (isHandover(cause) && this.#shown?.stage === "connecting")
    if (!waits || isBanner(reported)) return { ...reported, cause }
    const { stopsAt: _, ...rest } = reported
    return { ...rest, stage: "connecting", cause: cause ?? "token_pending" }
  }

  #steady(status: ClusterStatus): ClusterStatus {
    const shown = this.#shown ?? status
    // What follows that election has to last by itself.
    if (this.#wasElecting && !isStorageElecting(status)) this.#delay.stop()
    this.#wasElecting = isStorageElecting(status)
    if (!this.#delaysFor(replacesAfterMs(shown, status))) return status
    const { stage } = shown.stage === "relogin" ? shown : status
    return { ...status, stage, cause: shown.cause }
  }

  #staged(status: ClusterStatus, callMs: number): ClusterStatus {
    const { noQuorumSince = -Infinity, quorum, stage, waitingSince = Infinity } = status
    if (!isInTrouble(status)) {
      if (stage === "ready" || this.#shown?.stage === "relogin") this.#wait.stop()
      if (stage === "refreshing") this.#wait.run()
      return status
    }
    if (this.#shown !== null && hasBegunAgain(this.#shown, status)) this.#wait.stop()
    const wallMs = this.#clock.wallMs()
    // The member knows of callers in other processes, and this session of a missing member.
    const totalMs = Math.max(this.#wait.runFrom(callMs), wallMs - waitingSince)
    if (stage === "relogin" && quorum) return status
    // Devices that were there a moment ago aren't lost, however long the wait has been.
    const waitedMs = Math.min(totalMs, Math.max(wallMs - noQuorumSince, EXPLAIN_MS))
    this.#changesIn(untilNextPhaseMs(waitedMs))
    // A gateway has applied the rule too, but may be gone since.
    const { waitLength: _, ...facts } = status
    return statusAfter(facts, waitedMs)
  }

  /** True until the reports have differed from what is shown for this long. */
  #delaysFor(ms: number): boolean {
    const leftMs = ms > 0 ? ms - this.#delay.run() : 0
    if (leftMs > 0) this.#changesIn(leftMs)
    else this.#delay.stop()
    return leftMs > 0
  }

  #changesIn(ms: number): void {
    this.changesAtMs = Math.min(this.changesAtMs, this.#clock.nowMs() + ms)
  }
}

/** True if the storage witness has just answered, and is expected to bring a quorum. */
function isStorageElecting({ cause, quorum }: ClusterStatus): boolean {
  return cause === "token_pending" && !quorum
}

function isHandover(cause: StageCause): boolean {
  return cause === "host_lost" || cause === "starting"
}

/**
 * True if the same member reports a much later start of its wait. Where the monotonic clock counts
 * sleep, that is the only sign of one that a session has.
 */
function hasBegunAgain(shown: ClusterStatus, next: ClusterStatus): boolean {
  if (isHandover(shown.cause) || isHandover(next.cause)) return false
  return (next.waitingSince ?? -Infinity) - (shown.waitingSince ?? Infinity) >= LONG_WAIT_MS
}

/** The display rule: how long `next` has to last before it replaces `shown`, in ms. */
function replacesAfterMs(shown: ClusterStatus, next: ClusterStatus): number {
  // A member whose disk is full is opened again and again.
  if (shown.cause === "store_full" && GAP_MS.has(next.cause)) return EXPLAIN_MS
  if (!isBanner(shown) || !isBanner(next) || isSameStage(shown, next)) return 0
  // That a call has failed makes no cause certain.
  if (!mayPassByItself({ ...next, standby: undefined })) return 0
  // That election hasn't shown yet what else is in the way.
  if (isStorageElecting(next) && shown.waitLength !== "brief") return EXPLAIN_MS
  // The quorum has been missing all that time.
  if (isStorageElecting(shown) && next.cause === "no_quorum") return 0
  // `token_pending` explains nothing, and a request to log in that is withdrawn may do harm.
  const yields = shown.cause === "token_pending" || shown.stage === "relogin"
  return GAP_MS.get(next.cause) ?? (yields ? 0 : SETTLE_MS)
}
