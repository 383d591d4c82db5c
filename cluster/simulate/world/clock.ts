/**
 * Virtual time: one queue of events for a whole simulated world, and for each member two clocks
 * that can be wrong in the ways that real clocks are. Nothing here waits. The owner of the
 * scheduler moves the time.
 */

import { invariant } from "../../../src/core/base/assert.ts"
import type { Clock } from "../../../src/core/ports/clock.ts"

/** Runs events in simulated time, which is in ms and starts at 0. Members can't read that time. */
export interface Scheduler {
  readonly nowMs: number
  /** How many events have neither run nor been cancelled. */
  readonly pending: number
  /**
   * Runs `fire` at `atMs`, or at the current time if that has passed. Simultaneous events run in
   * the order in which they were scheduled.
   *
   * @returns a function that cancels the event. It does nothing once the event has run.
   */
  schedule(atMs: number, fire: () => void): () => void
  /** Advances to the next event and runs it. Returns false if there is none. */
  step(): boolean
  /** Runs all events up to and including `ms`, and advances the time to `ms`. */
  runUntil(ms: number): void
  runFor(ms: number): void
  /** Returns when the next event is due, or null if there is none. */
  nextAtMs(): number | null
}

interface Event {
  readonly atMs: number
  readonly order: number
  readonly fire: () => void
  cancelled: boolean
}

/** If a run needs more events than this while no time passes, it has a loop. */
const STANDSTILL_MAX = 100_000

/**
 * Returns a scheduler that starts at 0. It is deterministic, because it depends only on what is
 * scheduled.
 */
export function virtualScheduler(): Scheduler {
  const heap: Event[] = []
  let nowMs = 0
  let order = 0
  let pending = 0
  let standstill = 0

  const skipCancelled = (): Event | undefined => {
    while (heap[0]?.cancelled === true) popEvent(heap)
    return heap[0]
  }
  const step = (): boolean => {
    const next = skipCancelled()
    if (next === undefined) return false
    popEvent(heap)
    standstill = next.atMs > nowMs ? 0 : standstill + 1
    if (standstill >= STANDSTILL_MAX) invariant(false, `time stands still at ${nowMs} ms`)
    nowMs = Math.max(nowMs, next.atMs)
    next.cancelled = true
    pending -= 1
    next.fire()
    return true
  }
  const runUntil = (ms: number): void => {
    for (;;) {
      const next = skipCancelled()
      if (next === undefined || next.atMs > ms) break
      step()
    }
    nowMs = Math.max(nowMs, ms)
  }
  return {
    get nowMs() {
      return nowMs
    },
    get pending() {
      return pending
    },
    schedule(atMs, fire) {
      invariant(!Number.isNaN(atMs), "an event needs a time")
      const event: Event = { atMs: Math.max(atMs, nowMs), order, fire, cancelled: false }
      order += 1
      pending += 1
      pushEvent(heap, event)
      return () => {
        if (event.cancelled) return
        event.cancelled = true
        pending -= 1
      }
    },
    step,
    runUntil,
    runFor: (ms) => runUntil(nowMs + ms),
    nextAtMs: () => skipCancelled()?.atMs ?? null,
  }
}

const before = (a: Event, b: Event): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)

function pushEvent(heap: Event[], event: Event): void {
  let at = heap.length
  heap.push(event)
  while (at > 0) {
    const parentAt = (at - 1) >> 1
    const parent = heap[parentAt]
    if (parent === undefined || !before(event, parent)) break
    heap[at] = parent
    at = parentAt
  }
  heap[at] = event
}

function popEvent(heap: Event[]): void {
  const last = heap.pop()
  if (last === undefined || heap.length === 0) return
  let at = 0
  for (;;) {
    let childAt = at * 2 + 1
    const left = heap[childAt]
    if (left === undefined) break
    const right = heap[childAt + 1]
    let child = left
    if (right !== undefined && before(right, left)) {
      child = right
      childAt += 1
    }
    if (!before(child, last)) break
    heap[at] = child
    at = childAt
  }
  heap[at] = last
}

export interface MemberClockOptions {
  /**
   * The wall clock's value at simulated time 0, in ms since 1970.
   *
   * @defaultValue 1_800_000_000_000
   */
  readonly wallOffsetMs?: number | undefined
  /**
   * The drift rate of both clocks relative to simulated time. For example, 0.0001 makes them 0.01 %
   * fast. Must be greater than -1.
   * @defaultValue 0
   */
  readonly drift?: number | undefined
  /** The monotonic clock's value at simulated time 0. @defaultValue 0 */
  readonly monotoneOffsetMs?: number | undefined
  /**
   * True if the monotonic clock advances during sleep, as on macOS and Windows but not on Linux.
   *
   * @defaultValue false
   */
  readonly countsSleep?: boolean | undefined
  /**
   * The simulated time at which the machine booted. Its uptime counts from then.
   *
   * @defaultValue 0
   */
  readonly bootedAtMs?: number | undefined
  /**
   * How long the machine was paused since it booted, in ms. Its uptime lacks that time.
   *
   * @defaultValue 0
   */
  readonly pausedMs?: number | undefined
  /**
   * True if the scheduler should throw when this clock's timers fire in a busy loop.
   *
   * @defaultValue false
   */
  readonly detectsBusyLoop?: boolean | undefined
}

/**
 * A member that wakes up more often within one second has a busy loop. Timers that fire in the same
 * millisecond count once, because real timers have no finer resolution.
 */
const WAKE_UPS_PER_SECOND_MAX = 200

/** Returns a function to be called at each wake-up of a member. It throws in a busy loop. */
function busyLoopCheck(scheduler: Scheduler): () => void {
  let lastMs = 0
  let count = 0
  return () => {
    const ms = Math.floor(scheduler.nowMs)
    if (ms === lastMs) return
    count = Math.floor(ms / 1_000) === Math.floor(lastMs / 1_000) ? count + 1 : 1
    lastMs = ms
    if (count > WAKE_UPS_PER_SECOND_MAX) invariant(false, `a busy loop of timers at ${ms} ms`)
  }
}

export interface MemberClock extends Clock {
  /** Steps only the wall clock, as NTP or a user would. Timers are unaffected. */
  jumpWall(ms: number): void
  /** Puts the machine to sleep. No timer fires until {@link MemberClock.wake}. */
  sleep(): void
  /**
   * Pauses a virtual machine. That is a sleep in which the uptime and the monotonic clock stand
   * still. The wall clock is corrected at {@link MemberClock.wake}.
   */
  pause(): void
  /**
   * Wakes the machine. With `countsSleep`, timers that became due during the sleep fire
   * immediately, in order.
   */
  wake(): void
  readonly asleep: boolean
  /** Cancels all timers, as if the process had crashed. Timers that are set later never fire. */
  stop(): void
}

interface Timer {
  readonly atMs: number
  readonly fire: () => void
  cancel: () => void
}

/** Returns a member's clocks, driven by the scheduler's simulated time. */
export function memberClock(scheduler: Scheduler, options: MemberClockOptions = {}): MemberClock {
  const rate = 1 + (options.drift ?? 0)
  invariant(rate > 0, "drift must be greater than -1")
  const timers = new Set<Timer>()
  let wallOffsetMs = options.wallOffsetMs ?? 1_800_000_000_000
  let monotoneOffsetMs = options.monotoneOffsetMs ?? 0
  const bootedAtMs = options.bootedAtMs ?? 0
  let asleepSinceMs: number | null = null
  let isPaused = false
  let pausedMs = options.pausedMs ?? 0
  let stopped = false
  const countWakeUp = options.detectsBusyLoop === true ? busyLoopCheck(scheduler) : null

  const localMs = (worldMs: number): number => worldMs * rate + monotoneOffsetMs
  const countsSleep = (): boolean => options.countsSleep === true && !isPaused
  const nowMs = (): number =>
    localMs(countsSleep() ? scheduler.nowMs : (asleepSinceMs ?? scheduler.nowMs))
  const arm = (timer: Timer): void => {
    let worldMs = (timer.atMs - monotoneOffsetMs) / rate
    // Rounding must not wake a member slightly before its deadline, because it would then ask again
    // forever at the same moment. After months, a fixed step would be lost in the sum.
    while (localMs(worldMs) < timer.atMs) worldMs += Math.max(1e-6, worldMs * Number.EPSILON)
    // A timer that is due at once only defers work, such as that of a message. A loop of such
    // timers makes the time stand still, which the scheduler detects.
    const isWakeUp = timer.atMs > nowMs()
    timer.cancel = scheduler.schedule(worldMs, () => {
      timers.delete(timer)
      if (isWakeUp) countWakeUp?.()
      timer.fire()
    })
  }
  const disarmAll = (): void => {
    for (const timer of timers) timer.cancel()
  }
  const sleep = (asPause: boolean): void => {
    if (asleepSinceMs !== null) return
    asleepSinceMs = scheduler.nowMs
    isPaused = asPause
    disarmAll()
  }
  return {
    nowMs,
    wallMs: () => Math.round(scheduler.nowMs * rate + wallOffsetMs),
    uptimeMs: () => (scheduler.nowMs - bootedAtMs - pausedMs) * rate,
    bootId: () => `boot ${bootedAtMs}`,
    timer(atMs, fire) {
      if (stopped) return () => undefined
      const timer: Timer = { atMs, fire, cancel: () => undefined }
      timers.add(timer)
      if (asleepSinceMs === null) arm(timer)
      return () => {
        timer.cancel()
        timers.delete(timer)
      }
    },
    jumpWall(ms) {
      wallOffsetMs += ms
    },
    get asleep() {
      return asleepSinceMs !== null
    },
    sleep: () => sleep(false),
    pause: () => sleep(true),
    wake() {
      if (asleepSinceMs === null) return
      if (!countsSleep()) monotoneOffsetMs -= (scheduler.nowMs - asleepSinceMs) * rate
      if (isPaused) pausedMs += scheduler.nowMs - asleepSinceMs
      isPaused = false
      asleepSinceMs = null
      for (const timer of [...timers].toSorted((a, b) => a.atMs - b.atMs)) arm(timer)
    },
    stop() {
      stopped = true
      disarmAll()
      timers.clear()
    },
  }
}
