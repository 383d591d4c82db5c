import { expect, test } from "vitest"
import type { RaftStatus } from "../../../src/core/raft/types.ts"
import { SleepDetector } from "../../../src/member/time/sleep.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"

const HOUR = 3_600_000

function machine(countsSleep: boolean) {
  const scheduler = virtualScheduler()
  const own = memberClock(scheduler, { countsSleep })
  const seen: string[] = []
  const watch = new SleepDetector(own, () => seen.push("slept"))
  const sleep = (ms: number): void => {
    own.sleep()
    scheduler.runFor(ms)
    own.wake()
  }
  return { scheduler, own, seen, watch, sleep }
}

test("a sleep during which the monotone clock stood still is noticed once, at the next check", () => {
  const { seen, watch, sleep } = machine(false)

  sleep(HOUR)
  watch.check()
  watch.check()

  expect(seen).toEqual(["slept"])
})

test.each([true, false])(
  "a timer notices a sleep within 5 s of the wake-up, before it fires (the monotone clock counts sleep: %s)",
  (countsSleep) => {
    const { scheduler, seen, watch, sleep } = machine(countsSleep)
    watch.clock.timer(2 * HOUR, () => seen.push("fired"))
    watch.clock.timer(3_000, () => {})
    scheduler.runFor(1_000)

    sleep(8 * HOUR)
    scheduler.runFor(5_000)

    expect(seen[0]).toBe("slept")
    scheduler.runFor(3 * HOUR)
    expect(seen).toEqual(["slept", "fired"])
  },
)

test("a small or backward jump of the wall clock, or a long wait, is not taken for a sleep", () => {
  const { own, scheduler, seen, watch } = machine(false)
  watch.clock.timer(HOUR, () => seen.push("fired"))

  for (const jump of [5_000, -8 * HOUR]) {
    own.jumpWall(jump)
    scheduler.runFor(HOUR / 2)
    watch.check()
  }

  expect(seen).toEqual(["fired"])
})

test("the pause of a virtual machine is noticed once, by its wall clock", () => {
  const { own, scheduler, seen, watch } = machine(false)

  own.pause()
  scheduler.runFor(HOUR)
  own.wake()
  watch.check()
  watch.check()

  expect(seen).toEqual(["slept"])
})

test("a timer fires at its time, and not after it was cancelled", () => {
  const { own, scheduler, seen, watch } = machine(false)
  watch.clock.timer(12_345, () => seen.push(`at ${own.nowMs()}`))
  const cancel = watch.clock.timer(12_000, () => seen.push("cancelled"))

  scheduler.runFor(7_000)
  cancel()
  scheduler.runFor(HOUR)

  expect(seen).toEqual(["at 12345"])
  expect(scheduler.pending).toBe(0)
})

test("timers that were set at different times share their wake-ups", () => {
  const { scheduler, own } = machine(false)
  const moments = new Set<number>()
  const counted = {
    ...own,
    timer: (atMs: number, fire: () => void) => (moments.add(atMs), own.timer(atMs, fire)),
  }
  const { clock } = new SleepDetector(counted, () => {})
  for (const _ of "abc") {
    clock.timer(own.nowMs() + HOUR, () => {})
    scheduler.runFor(1_234)
  }
  moments.clear()

  scheduler.runFor(60_000)

  expect(moments.size).toBe(12)
})

test("the sleep detector sets no timer of its own", () => {
  expect(machine(false).scheduler.pending).toBe(0)
})

test("messages that arrive just after a wake-up are treated as possibly old", () => {
  const { scheduler, watch, sleep } = machine(false)
  expect(watch.justWoke).toBe(false)

  sleep(HOUR)
  watch.check()

  expect(watch.justWoke).toBe(true)
  scheduler.runFor(5_000)
  expect(watch.justWoke).toBe(false)
})

test("after a sleep the log counts as current when the leader has answered and its entries are applied", () => {
  const { own, scheduler, watch, sleep } = machine(false)
  scheduler.runFor(1_000)
  const status = (change: Partial<RaftStatus>): RaftStatus => ({
    self: "a",
    role: "follower",
    term: 3,
    leader: "b",
    commit: 7,
    applied: 7,
    lastIndex: 7,
    lastTerm: 0,
    snapshotIndex: 0,
    config: { voters: ["a", "b", "c"], learners: [] },
    committedConfig: { voters: ["a", "b", "c"], learners: [] },
    quorum: true,
    leaderSeenAt: own.nowMs(),
    isTransferring: false,
    ...change,
  })
  expect(watch.hasCaughtUp(status({}))).toBe(false)

  const heardBefore = status({})
  sleep(HOUR)
  watch.check()
  expect(watch.hasCaughtUp(heardBefore)).toBe(false)
  scheduler.runFor(10)
  expect(watch.hasCaughtUp(status({ applied: 6 }))).toBe(false)
  expect(watch.hasCaughtUp(status({ quorum: false }))).toBe(false)
  expect(watch.hasCaughtUp(status({}))).toBe(true)
  expect(watch.hasCaughtUp(status({}))).toBe(false)

  sleep(HOUR)
  watch.check()
  const alone = { role: "leader", config: { voters: ["a"], learners: [] } } as const
  expect(watch.hasCaughtUp(status(alone))).toBe(true)
})

test("a timer for days ahead wakes the process a few times a day, and fires at most a tenth late", () => {
  const { scheduler, own, seen, watch, sleep } = machine(false)
  let looks = 0
  const counted = {
    ...own,
    timer: (atMs: number, fire: () => void) => ((looks += 1), own.timer(atMs, fire)),
  }
  new SleepDetector(counted, () => {}).patientClock.timer(100 * HOUR, () => seen.push("fired"))

  scheduler.runFor(99 * HOUR)
  expect(looks).toBeLessThan(50)
  expect(seen).toEqual([])
  scheduler.runFor(HOUR)
  expect(seen).toEqual(["fired"])
  watch.patientClock.timer(own.nowMs() + 100 * HOUR, () => {})
  sleep(8 * HOUR)
  scheduler.runFor(10 * HOUR)
  expect(seen).toEqual(["fired", "slept"])
})
