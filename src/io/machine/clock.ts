/** Implements the port `Clock` with the machine's own clocks. */

import { uptime } from "node:os"

import { tryOrNull } from "../../core/base/errors.ts"
import type { Clock } from "../../core/ports/clock.ts"
import { TIMER_MS_MAX } from "../../core/base/wait.ts"
import { readSystemFile } from "./system-files.ts"

/** The resolution of `os.uptime()`: a second on macOS, and a scheduler tick elsewhere. */
const TICK_MS = process.platform === "darwin" ? 1_100 : 20
/** While callers ask for the time, read `os.uptime()` at least this often. */
const LOOK_MS = 1_000
/** If two clocks differ by less than this, the machine has neither slept nor had its clock set. */
const AGREE_MS = 5

/**
 * As fast as `performance.now()`, but without the nine modules that Node would load for it. That
 * matters for a command that only reads a token.
 */
function fineClockMs(): number {
  const [seconds, nanoseconds] = process.hrtime()
  return seconds * 1_000 + nanoseconds / 1e6
}

function systemUptimeMs(): number | null {
  return tryOrNull(() => uptime() * 1_000)
}

/** libuv reads `mach_continuous_time` on macOS. */
const fineClockCountsSleep = (): boolean => process.platform === "darwin"

/**
 * Returns the time since boot, with a fine resolution and at a low cost.
 *
 * `os.uptime()` counts the time in sleep on every system: Linux reads /proc/uptime (CLOCK_BOOTTIME,
 * in steps of 10 ms), macOS subtracts kern.boottime, which is set together with the wall clock (in
 * steps of 1 s), and Windows has GetTickCount64 (in steps of 16 ms). `performance.now()` is finer,
 * but on Linux it stands still in sleep. So it only measures the time between two reads of the
 * coarse clock. After a sleep it lags behind the wall clock, which shows that the coarse clock must
 * be read again. Comparing `performance.now()` with the wall clock costs a tenth of reading /proc.
 *
 * A sandbox may forbid `os.uptime()`. On macOS the fine clock replaces it, because it counts from
 * the boot and through sleep there. Elsewhere the wall clock does, which also counts sleep and is
 * the same for all processes. Setting it forward then counts as time that has passed, and setting
 * it back is ignored, so this process may take a token for expired too early, but not too late.
 */
export function refinedUptime(): () => number {
  const start = { systemMs: systemUptimeMs(), fineMs: fineClockMs(), wallMs: Date.now() }
  const substituteMs = fineClockCountsSleep() ? start.fineMs : start.wallMs
  // A clock that began with a substitute can't change to another origin later.
  const coarseMs = start.systemMs === null ? () => null : systemUptimeMs
  let mark = {
    uptimeMs: start.systemMs ?? substituteMs,
    fineMs: start.fineMs,
    wallMs: start.wallMs,
  }
  let last = mark.uptimeMs
  let seenMs = mark.wallMs
  return () => {
    const wall = Date.now()
    // Reading a clock takes as long as everything else that is needed to serve a token, so one read
    // within a millisecond is enough.
    if (wall === seenMs) return last
    seenMs = wall
    const fine = fineClockMs()
    const ran = fine - mark.fineMs
    const estimate = mark.uptimeMs + ran
    const agree = Math.abs(wall - mark.wallMs - ran) < AGREE_MS
    if (agree && ran < LOOK_MS) return (last = Math.max(last, estimate))
    const sleptMs = fineClockCountsSleep() ? 0 : Math.max(0, wall - mark.wallMs - ran)
    const coarse = coarseMs() ?? estimate + sleptMs
    const uptimeMs = Math.abs(coarse - estimate) <= TICK_MS ? estimate : coarse
    mark = { uptimeMs: (last = Math.max(last, uptimeMs)), fineMs: fine, wallMs: wall }
    return last
  }
}

/**
 * Linux gives an ID to each boot. Other systems don't. Where the wall clock replaces the uptime, it
 * may have been set between two processes. So each process counts as a boot of its own, and trusts
 * no uptime that another one has stored.
 */
export function readBootId(): string | null {
  if (systemUptimeMs() === null && !fineClockCountsSleep())
    return `process ${process.pid} at ${Date.now()}`
  return readSystemFile("/proc/sys/kernel/random/boot_id")
}

/** Undefined until it was read. */
let boot: string | null | undefined

export const systemClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  uptimeMs: refinedUptime(),
  bootId: () => {
    if (boot === undefined) boot = readBootId()
    return boot
  },
  timer(atMs, fire) {
    // Node's timers have a limit, so wait for a later deadline in steps.
    let handle: NodeJS.Timeout
    const arm = (): void => {
      const delay = Math.max(0, atMs - performance.now())
      handle = setTimeout(delay > TIMER_MS_MAX ? arm : fire, Math.min(delay, TIMER_MS_MAX)).unref()
    }
    arm()
    // Node keeps the list of an unreferenced timer until its deadline, and wakes up for it.
    return () => clearTimeout(handle.ref())
  },
}
