/**
 * A pair that this process has received, and that neither the store nor a lasting spool has.
 * Decides when it is the only copy of the login, and for how long callers don't get it.
 *
 * A job may exit as soon as it has a token. So while the store responds but fails to save the pair,
 * callers wait for the next write. They get the unsaved pair when one of them times out, or none
 * waits any more. Once the pair is overdue, an aborted call counts as timed out.
 */

import type { RefreshPlanner } from "#internal/core/refresh/planner/planner"
import type { StateMachine } from "#internal/member/state/state-machine"
import type { Withholding } from "#internal/session/features/tokens/token-wait"
import type { RecordLog } from "./record-log.ts"
import type { StoreHealth } from "./store-health.ts"
import type { FleetLoginOptions } from "./types.ts"

/**
 * The timeout of callers that never reach one of their own, in ms: `peekToken`, subscribers, and
 * overlapping calls that are all aborted. It is the default of `getToken`.
 */
const OVERDUE_MS = 30_000
/** The backoff may outlast a call, so the last write begins this long before its timeout, in ms. */
const LAST_WRITE_MS = 1_000

interface UnsavedPairOptions extends Pick<
  FleetLoginOptions,
  "clock" | "mayLoseSpool" | "onlyCopy"
> {
  readonly record: Pick<RecordLog, "claim">
  readonly health: Pick<StoreHealth, "actAlone" | "failsOnlyWrites" | "failure" | "skipPause">
  readonly planner: Pick<RefreshPlanner, "hasUncommittedResult" | "uncommittedPair">
  readonly stateMachine: Pick<StateMachine, "planned">
  /** True if the record's refresh lock waits for a response that only this process can commit. */
  readonly isBusy: () => boolean
}

export class UnsavedPair implements Withholding {
  readonly #options: UnsavedPairOptions
  /** For each waiting call, the function that cancels its last write. */
  readonly #waits = new Set<() => void>()
  #cancelTimer: (() => void) | null = null
  #isOverdue = false
  #isStopped = false

  constructor(options: UnsavedPairOptions) {
    this.#options = options
  }

  /** True if the login may be lost if this process ends now. */
  get isOnlyCopy(): boolean {
    const { stateMachine } = this.#options
    return (
      this.#exists && stateMachine.planned().provider?.settings.replayPolicy.type !== "multi-use"
    )
  }

  get isWithheld(): boolean {
    const { health, isBusy, planner } = this.#options
    if (!health.failsOnlyWrites || planner.uncommittedPair !== null) return false
    // A reusable refresh token isn't lost, but the other processes would wait for the open lock.
    return this.isOnlyCopy || (this.#exists && isBusy())
  }

  waitBegins(timeoutAtMs: number): (hasTimedOut: boolean) => void {
    const { clock, health } = this.#options
    const cancel = clock.timer(timeoutAtMs - LAST_WRITE_MS, () => {
      if (this.isWithheld) health.skipPause()
    })
    this.#waits.add(cancel)
    return (hasTimedOut) => {
      cancel()
      if (!this.#waits.delete(cancel)) return
      if (hasTimedOut || this.#isOverdue || this.#waits.size === 0) this.#release()
    }
  }

  /** Called after each change of the planner or of the store's health. */
  update(): void {
    const { clock, health, onlyCopy } = this.#options
    if (this.#isStopped) return
    if (!this.isOnlyCopy) onlyCopy?.settled()
    else if (health.failure === null) onlyCopy?.received()
    else onlyCopy?.held(health.failure, this.#isInSpool)
    if (!this.isWithheld) return this.#stopTimer()
    this.#cancelTimer ??= clock.timer(clock.nowMs() + OVERDUE_MS, () => {
      this.#isOverdue = true
      if (this.#waits.size === 0) this.#release()
    })
  }

  /** This process will write nothing more, so an only copy may be lost. */
  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#stopTimer()
    this.#options.onlyCopy?.closed()
  }

  get #exists(): boolean {
    const { mayLoseSpool = false, planner } = this.#options
    return !this.#isStopped && planner.hasUncommittedResult && (mayLoseSpool || !this.#isInSpool)
  }

  get #isInSpool(): boolean {
    return this.#options.record.claim?.spool != null
  }

  #release(): void {
    if (this.isWithheld) this.#options.health.actAlone()
  }

  #stopTimer(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
    this.#isOverdue = false
  }
}
