/**
 * Detects that the machine slept or that the process was stopped, by comparing clocks. It checks
 * whenever the member gets an input or a timer fires. A member without work doesn't have to know
 * that it slept.
 */

import { nextSleepCheckMs } from "../../core/base/wait.ts"
import { forwardJumps } from "../../core/base/wall-jumps.ts"
import type { RaftStatus } from "../../core/raft/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import { CLOCK_UNCERTAINTY_MS } from "../../core/refresh/timings.ts"

/**
 * On Linux, the monotonic clock stands still during a sleep. If the uptime moved ahead of it by
 * this, in ms, the machine slept.
 */
const SLEPT_MS = 1_000
/**
 * On macOS and Windows, the monotonic clock goes on during a sleep. A timer that fires this late,
 * in ms, shows that the machine slept or that the process was stopped.
 */
const LATE_MS = 5_000
/**
 * Timers that wait for hours or days check after a tenth of the remaining time, and at least a
 * minute.
 */
const patientStepAt = (nowMs: number, atMs: number): number =>
  nowMs + Math.max(60_000, (atMs - nowMs) / 10)
/** Messages that were sent during a sleep may arrive up to this long after it, in ms. */
const LATE_MESSAGES_MS = 5_000

export interface Wake {
  /** True if the system has reported a change, but the clocks show no sleep. */
  readonly isOnlyNetwork: boolean
}

export class SleepDetector {
  /** The member's clock. Its timers check for a sleep before they fire. */
  readonly clock: Clock
  /**
   * The same clock for work that can wait. After a sleep its timers may be late by a tenth, but
   * they hardly ever wake the process.
   */
  readonly patientClock: Clock
  readonly #slept: (wake: Wake) => void
  /** When each timer takes its next step, on the monotonic clock. */
  readonly #steps = new Set<{ readonly atMs: number }>()
  /** A paused virtual machine only shows in its wall clock. */
  readonly #jumpedMs: () => number
  #seenJumpsMs = 0
  #aheadMs: number
  #wokeAtMs = -Infinity
  /**
   * When the last sleep ended, on the monotonic clock. Null if there was no sleep, or if this
   * member has heard from the log since.
   */
  #sleepEndedMs: number | null = null

  /** @param slept called at each sleep, before any later event is handled. */
  constructor(clock: Clock, slept: (wake: Wake) => void) {
    this.#slept = slept
    this.#jumpedMs = forwardJumps(clock)
    this.#aheadMs = clock.uptimeMs() - clock.nowMs()
    this.clock = {
      nowMs: () => clock.nowMs(),
      wallMs: () => clock.wallMs(),
      uptimeMs: () => clock.uptimeMs(),
      bootId: () => clock.bootId(),
      timer: (atMs, fire) => this.#timer(clock, atMs, fire, nextSleepCheckMs),
    }
    this.patientClock = {
      ...this.clock,
      timer: (atMs, fire) => this.#timer(clock, atMs, fire, patientStepAt),
    }
  }

  /** True if a message that arrives now may be as old as the sleep was long. */
  get justWoke(): boolean {
    return this.clock.uptimeMs() - this.#wokeAtMs < LATE_MESSAGES_MS
  }

  /** True for a moment after a sleep, until this member has heard from the log. */
  get mayHaveMissedEntries(): boolean {
    return this.justWoke && this.#sleepEndedMs !== null
  }

  /**
   * Returns true once after each sleep, when the leader was heard from again (or a quorum, if this
   * member leads) and all known entries are applied.
   */
  hasCaughtUp({ applied, commit, config, leaderSeenAt, quorum, role }: RaftStatus): boolean {
    if (this.#sleepEndedMs === null || !quorum || applied < commit) return false
    const isAlone = role === "leader" && config.voters.length === 1
    if (!isAlone && (leaderSeenAt ?? -Infinity) <= this.#sleepEndedMs) return false
    this.#sleepEndedMs = null
    return true
  }

  /**
   * Called when the system reports that the machine woke up. Does nothing if the sleep was detected
   * before.
   */
  woke(): void {
    this.check()
    if (!this.justWoke) this.#reportSleep({ isOnlyNetwork: true })
  }

  /** A timer that is overdue counts, because after a sleep a message may come before it fires. */
  check(): void {
    const [uptimeMs, nowMs] = [this.clock.uptimeMs(), this.clock.nowMs()]
    const aheadMs = uptimeMs - nowMs
    // One sleep makes many timers late. Only the first one counts.
    const isLate = [...this.#steps].some(
      ({ atMs }) => nowMs - atMs > LATE_MS && atMs + aheadMs > this.#wokeAtMs,
    )
    const jumpedMs = this.#jumpedMs()
    const wasPaused = jumpedMs - this.#seenJumpsMs > CLOCK_UNCERTAINTY_MS
    this.#seenJumpsMs = jumpedMs
    const slept = isLate || wasPaused || aheadMs - this.#aheadMs > SLEPT_MS
    this.#aheadMs = aheadMs
    if (slept) this.#reportSleep({ isOnlyNetwork: false })
  }

  #reportSleep(wake: Wake): void {
    this.#wokeAtMs = this.clock.uptimeMs()
    this.#sleepEndedMs = this.clock.nowMs()
    this.#slept(wake)
  }

  #timer(
    clock: Clock,
    atMs: number,
    fire: () => void,
    next: (nowMs: number, atMs: number) => number,
  ): () => void {
    let cancel: () => void = () => {}
    let cancelled = false
    const arm = (): void => {
      const nowMs = clock.nowMs()
      const stepMs = Math.max(nowMs, Math.min(atMs, next(nowMs, atMs)))
      const step = { atMs: stepMs }
      this.#steps.add(step)
      const cancelStep = clock.timer(stepMs, () => {
        this.check()
        this.#steps.delete(step)
        // The sleep may have cancelled this timer.
        if (cancelled) return
        if (stepMs < atMs) arm()
        else fire()
      })
      cancel = () => (this.#steps.delete(step), cancelStep())
    }
    arm()
    return () => {
      cancelled = true
      cancel()
    }
  }
}
