/** The demands for a token that are not met yet, and for how long callers have been waiting. */

import { keyOfTarget } from "../../../core/oauth/targets.ts"
import type { Demand } from "../../../core/refresh/types.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { CurrentToken } from "../../../core/ports/coordinator.ts"
import {
  ASK_USER_AFTER_MS,
  CONNECT_FIRST_MS,
  FALL_BACK_AFTER_MS,
} from "../../../core/standby/switch.ts"
import { isDemandUnmet } from "../../../member/login/waiting-callers.ts"

/** If a clock jumps or a timer is late by more than this, the machine has slept, in ms. */
const SLEEP_MS = 10_000

export class OpenDemands {
  readonly #clock: Clock
  readonly #due: () => void
  /** The latest demand for each target. */
  readonly #demands = new Map<string, Demand>()
  /** The targets whose latest caller has forced the refresh. */
  readonly #forced = new Set<string>()
  #since: { readonly nowMs: number; readonly uptimeMs: number } | null = null
  #hasFailed = false
  #cancelTimer: () => void = () => {}

  /** @param due called when the wait reaches one of the switch's three limits. */
  constructor(clock: Clock, due: () => void) {
    this.#clock = clock
    this.#due = due
  }

  get all(): readonly Demand[] {
    return [...this.#demands.values()]
  }

  get isEmpty(): boolean {
    return this.#demands.size === 0
  }

  /** True if a caller has stopped waiting for one of the open demands. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** True if the wait is no longer that for an ordinary refresh. */
  get isOverdue(): boolean {
    return this.waitedMs() >= FALL_BACK_AFTER_MS || this.#hasFailed
  }

  /** True if a caller can't use the current token. One that forces a refresh may be able to. */
  get rejectsToken(): boolean {
    return [...this.#demands.keys()].some((key) => !this.#forced.has(key))
  }

  fail(): void {
    this.#hasFailed = !this.isEmpty
  }

  /**
   * The time since the first open demand, or since the machine woke up, in ms. If sleep counted,
   * the user would be asked to log in each morning before the other devices are found.
   */
  waitedMs(): number {
    if (this.#since === null) return 0
    const waitedMs = this.#clock.nowMs() - this.#since.nowMs
    if (this.#clock.uptimeMs() - this.#since.uptimeMs - waitedMs <= SLEEP_MS) return waitedMs
    this.restart()
    return 0
  }

  add(demand: Demand): void {
    const key = keyOfTarget(demand.target ?? {})
    this.#demands.set(key, demand)
    if (demand.force) this.#forced.add(key)
    else if (demand.isReminder !== true) this.#forced.delete(key)
    if (this.#since === null) this.restart()
  }

  /** Drops the demands that this token meets, or that can never be met. */
  settle(token: CurrentToken | null): void {
    for (const [key, demand] of this.#demands)
      if (!isDemandUnmet(demand, token)) this.#demands.delete(key)
    if (this.isEmpty) this.restart()
  }

  /** Counts the wait from now. */
  restart(): void {
    this.#cancelTimer()
    this.#hasFailed = false
    const [nowMs, uptimeMs] = [this.#clock.nowMs(), this.#clock.uptimeMs()]
    this.#since = this.isEmpty ? null : { nowMs, uptimeMs }
    const limitsMs = [CONNECT_FIRST_MS, FALL_BACK_AFTER_MS, ASK_USER_AFTER_MS]
    if (!this.isEmpty) this.#wakeAt(limitsMs.map((limitMs) => nowMs + limitMs))
  }

  #wakeAt([atMs, ...later]: readonly number[]): void {
    if (atMs === undefined) return
    this.#cancelTimer = this.#clock.timer(atMs, () => {
      // On some systems the monotonic clock runs during sleep. Only a late timer shows it there.
      if (this.#clock.nowMs() - atMs > SLEEP_MS) return this.restart()
      this.#wakeAt(later)
      this.#due()
    })
  }
}
