import { expect, test } from "vitest"
import { memberClock, virtualScheduler } from "../../cluster/simulate/world/clock.ts"

test("simulated events run in the order of their times, and events with the same time in the order in which they were scheduled", () => {
  const scheduler = virtualScheduler()
  const seen: string[] = []
  for (const [atMs, name] of [
    [5, "c"],
    [1, "a"],
    [5, "d"],
    [3, "b"],
    [9, "e"],
  ] as const) {
    scheduler.schedule(atMs, () => seen.push(`${name}${scheduler.nowMs}`))
  }

  scheduler.runUntil(5)

  expect(seen).toEqual(["a1", "b3", "c5", "d5"])
  expect(scheduler.nowMs).toBe(5)
  expect(scheduler.nextAtMs()).toBe(9)
  expect(scheduler.pending).toBe(1)
})

test("a cancelled simulated event does not run, and can be cancelled twice", () => {
  const scheduler = virtualScheduler()
  const seen: number[] = []
  const cancel = scheduler.schedule(1, () => seen.push(1))
  scheduler.schedule(2, () => seen.push(2))

  cancel()
  cancel()
  while (scheduler.step());
  cancel()

  expect(seen).toEqual([2])
  expect(scheduler.pending).toBe(0)
})

test("a simulated event that is scheduled in the past runs now", () => {
  const scheduler = virtualScheduler()
  scheduler.runUntil(10)
  let at = -1
  scheduler.schedule(3, () => (at = scheduler.nowMs))

  scheduler.runFor(0)

  expect(at).toBe(10)
})

test("the simulator reports a loop in which no time passes", () => {
  const scheduler = virtualScheduler()
  const again = (): void => void scheduler.schedule(0, again)
  again()

  expect(() => scheduler.runFor(1)).toThrow("time stands still")
})

test("a thousand simulated events run in the order of their times, in whatever order they were scheduled", () => {
  const scheduler = virtualScheduler()
  const seen: number[] = []
  for (let at = 0; at < 1_000; at += 1) {
    const atMs = (at * 7_919) % 1_009
    scheduler.schedule(atMs, () => seen.push(atMs))
  }

  while (scheduler.step());

  expect(seen).toEqual(seen.toSorted((a, b) => a - b))
  expect(seen).toHaveLength(1_000)
})

test.each([0, 0.0001, -0.01, 1 / 3])(
  "a simulated clock with a drift of %d never fires a timer too early",
  (drift) => {
    const scheduler = virtualScheduler()
    const clock = memberClock(scheduler, { drift, monotoneOffsetMs: 0.7 })
    for (let at = 1; at < 500; at += 1) {
      const atMs = at * 1.1
      clock.timer(atMs, () => {
        expect(clock.nowMs()).toBeGreaterThanOrEqual(atMs)
        expect(clock.nowMs()).toBeLessThan(atMs + 0.001)
      })
    }

    scheduler.runUntil(2_000)

    expect(scheduler.pending).toBe(0)
  },
)

test("a jump of the simulated wall clock does not move the monotone clock", () => {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler, { wallOffsetMs: 1_000 })
  let fired = false
  clock.timer(10, () => (fired = true))

  clock.jumpWall(3_600_000)

  expect(clock.wallMs()).toBe(3_601_000)
  expect(clock.nowMs()).toBe(0)
  scheduler.runUntil(9)
  expect(fired).toBe(false)
})

test("while a simulated member sleeps, its timers wait and its monotone clock stands still", () => {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler, { wallOffsetMs: 0 })
  const seen: number[] = []
  clock.timer(10, () => seen.push(scheduler.nowMs))

  scheduler.runUntil(4)
  clock.sleep()
  scheduler.runUntil(104)
  expect(seen).toEqual([])
  expect(clock.nowMs()).toBe(4)
  clock.wake()
  scheduler.runUntil(200)

  expect(seen).toEqual([110])
  expect(clock.wallMs()).toBe(200)
})

test("if the monotone clock counts sleep, timers that became due during a simulated sleep fire in order afterwards", () => {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler, { countsSleep: true })
  const seen: string[] = []
  clock.timer(20, () => seen.push(`b${scheduler.nowMs}`))
  clock.timer(10, () => seen.push(`a${scheduler.nowMs}`))
  clock.timer(300, () => seen.push(`c${scheduler.nowMs}`))

  clock.sleep()
  scheduler.runUntil(100)
  clock.wake()
  scheduler.runUntil(400)

  expect(seen).toEqual(["a100", "b100", "c300"])
})

test("a stopped simulated clock fires no timer", () => {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler)
  let fired = 0
  clock.timer(1, () => (fired += 1))

  clock.stop()
  clock.timer(2, () => (fired += 1))()
  clock.timer(3, () => (fired += 1))
  scheduler.runUntil(10)

  expect(fired).toBe(0)
})

test.each([true, false])(
  "a simulated member's uptime counts sleep and ignores jumps of the wall clock (monotone clock counts sleep: %s)",
  (countsSleep) => {
    const scheduler = virtualScheduler()
    scheduler.runUntil(500)
    const clock = memberClock(scheduler, { countsSleep, bootedAtMs: 200 })
    clock.jumpWall(4 * 3_600_000)
    scheduler.runUntil(1_000)
    clock.sleep()
    scheduler.runUntil(9_000)
    clock.wake()
    expect(clock.uptimeMs()).toBe(8_800)
    expect(clock.bootId()).not.toBe(memberClock(scheduler).bootId())
  },
)

test("a simulated member that keeps setting a timer for the next millisecond ends the simulation", () => {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler, { detectsBusyLoop: true })
  const again = (): void => void clock.timer(clock.nowMs() + 1, again)
  again()

  expect(() => scheduler.runFor(1_000)).toThrow("busy loop")
})

test("work that is deferred after each of many messages is no busy loop, unless it never ends", () => {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler, { detectsBusyLoop: true, drift: 0.0001 })
  for (let ms = 1; ms <= 500; ms += 1)
    scheduler.schedule(ms, () => clock.timer(clock.nowMs(), () => {}))
  expect(() => scheduler.runFor(1_000)).not.toThrow()

  const again = (): void => void clock.timer(clock.nowMs(), again)
  again()
  expect(() => scheduler.runFor(1_000)).toThrow("time stands still")
})
