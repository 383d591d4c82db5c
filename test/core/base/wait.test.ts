import { expect, test } from "vitest"

import { countingSleep } from "../../../src/core/base/wait.ts"

test.each([
  [0, 62_000],
  [30_000, 32_000],
  [3_600_000, 5_000],
])("with a sleep of %d ms, a timer of 62 s fires after %d ms awake", (sleepMs, expected) => {
  const pending = new Map<() => void, number>()
  const firedAt: number[] = []
  let nowMs = 0
  let sleptMs = 0
  const clock = countingSleep({
    nowMs: () => nowMs,
    uptimeMs: () => nowMs + sleptMs,
    wallMs: () => nowMs + sleptMs,
    timer(atMs, fire) {
      pending.set(fire, atMs)
      return () => void pending.delete(fire)
    },
  })
  clock.timer(62_000, () => void firedAt.push(nowMs))
  sleptMs = sleepMs
  // This also visits the timers that are set on the way.
  for (const [fire, atMs] of pending) {
    nowMs = atMs
    fire()
  }

  expect(firedAt).toEqual([expected])
})
