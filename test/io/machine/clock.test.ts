import os, { uptime } from "node:os"

import { expect, test, vi } from "vitest"
import { readBootId, refinedUptime, systemClock } from "../../../src/io/machine/clock.ts"
import { pretend } from "../../helpers/portable.ts"
import { replaceIn } from "./imitated.ts"

/**
 * A machine with two clocks: a fine one that stops while the machine sleeps, and a coarse one that
 * includes sleep but ticks only every 10 ms.
 */
function machine() {
  const at = { boot: 50_000.4, fine: 7, wall: 1_800_000_000_000, reads: 0 }
  replaceIn(os, { uptime: () => ((at.reads += 1), Math.floor(at.boot / 10) / 100) })
  replaceIn(process, { hrtime: () => [0, at.fine * 1e6] })
  replaceIn(Date, { now: () => Math.floor(at.wall) })
  const uptimeMs = refinedUptime()
  const pass = (ms: number, asleep = false): void => {
    at.boot += ms
    at.wall += ms
    if (!asleep) at.fine += ms
  }
  return { at, pass, uptimeMs }
}

test("the uptime has a finer resolution than the system's tick", () => {
  const { pass, uptimeMs } = machine()
  const start = uptimeMs()
  pass(1.25)
  expect(uptimeMs() - start).toBeCloseTo(1.25, 6)
})

test("the uptime stands still within a millisecond, and loses nothing", () => {
  const { pass, uptimeMs } = machine()
  const start = uptimeMs()
  pass(0.75)
  expect(uptimeMs()).toBe(start)
  pass(0.75)
  expect(uptimeMs() - start).toBeCloseTo(1.5, 6)
})

test("the uptime includes a sleep, also when first read after it", () => {
  const { pass, uptimeMs } = machine()
  const start = uptimeMs()
  pass(3)
  pass(8 * 3_600_000, true)
  expect(Math.abs(uptimeMs() - start - 8 * 3_600_000 - 3)).toBeLessThan(20)
})

test("the uptime does not follow a jump of the wall clock", () => {
  const { at, pass, uptimeMs } = machine()
  const start = uptimeMs()
  for (const jump of [4 * 3_600_000, -8 * 3_600_000, 4 * 3_600_000]) {
    at.wall += jump
    pass(100)
  }
  expect(uptimeMs() - start).toBeCloseTo(300, 6)
})

test("the uptime never goes back, even if the system's own does", () => {
  const { at, pass, uptimeMs } = machine()
  const start = uptimeMs()
  at.boot -= 30_000
  pass(2_000)
  const held = uptimeMs()
  expect(held).toBe(start)
  pass(60_000)
  expect(uptimeMs()).toBeGreaterThan(start)
})

test("the uptime reads the slow system clock once a second only", () => {
  const { at, pass, uptimeMs } = machine()
  for (let ms = 0; ms < 10_000; ms += 10) {
    pass(10)
    uptimeMs()
  }
  expect(at.reads).toBeLessThanOrEqual(11)
})

test("the machine's uptime is the system's own", () => {
  const tick = process.platform === "darwin" ? 1_200 : 50
  expect(Math.abs(systemClock.uptimeMs() - uptime() * 1_000)).toBeLessThan(tick)
  expect(systemClock.bootId() === null).toBe(process.platform !== "linux")
})

function forbidUptime(): void {
  replaceIn(os, {
    uptime() {
      throw new Error("uv_uptime returned EPERM")
    },
  })
}

test.each(["from the start", "later"])(
  "if the uptime is forbidden %s, sleep still counts, and setting the clock back doesn't stop it",
  (when) => {
    pretend("linux")
    const { at, pass, uptimeMs: startedEarlier } = machine()
    forbidUptime()
    const uptimeMs = when === "later" ? startedEarlier : refinedUptime()
    const start = uptimeMs()

    pass(3_600_000, true)
    expect(uptimeMs() - start).toBeCloseTo(3_600_000, 0)
    at.wall -= 7_200_000
    pass(2_000)
    expect(uptimeMs() - start).toBeCloseTo(3_602_000, 0)
  },
)

test("without the uptime, a process that starts after a sleep agrees with an older one", () => {
  pretend("linux")
  const { pass } = machine()
  forbidUptime()
  const older = refinedUptime()
  pass(3_600_000, true)

  expect(refinedUptime()()).toBeCloseTo(older(), 0)
})

test("without the uptime, a process trusts no uptime that an earlier one has stored", () => {
  pretend("linux")
  const { pass } = machine()
  forbidUptime()
  const earlier = readBootId()
  pass(10)

  expect([earlier, null]).not.toContain(readBootId())
})

test("without the uptime, macOS uses the fine clock, which counts from the boot", () => {
  pretend("darwin")
  const { at, pass } = machine()
  forbidUptime()
  const uptimeMs = refinedUptime()
  at.wall += 3_600_000
  pass(2_000)

  expect(uptimeMs()).toBeCloseTo(at.fine, 6)
})

test("a cancelled timer leaves nothing on the heap", () => {
  const delayMs = 987_654_321
  // Node links a timer to the list of all timers with the same delay.
  const listOf = (timer: object): unknown => Reflect.get(timer, "_idlePrev")
  const first = setTimeout(() => {}, delayMs)
  const list = listOf(first)
  const now = vi.spyOn(performance, "now").mockReturnValue(0)
  const cancel = systemClock.timer(delayMs, () => {})
  now.mockRestore()
  clearTimeout(first)

  cancel()

  const second = setTimeout(() => {}, delayMs)
  const isKept = listOf(second) === list
  clearTimeout(second)
  expect(isKept).toBe(false)
})
