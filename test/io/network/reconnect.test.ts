import { afterEach, beforeEach, expect, test, vi } from "vitest"
import { seededRandom } from "../../../src/core/base/random.ts"
import {
  type Reconnect,
  startReconnectLoop,
  retryDelayMs,
} from "../../../src/io/network/reconnect.ts"

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/**
 * Runs the reconnection loop in virtual time and records when it tries to connect. Each attempt
 * calls `outcome`, which may report a connection to the loop, and then fails.
 */
function tried(outcome: (loop: Reconnect) => void): {
  attempts: number[]
  loop: Reconnect
  run: (ms: number) => Promise<unknown>
} {
  const startMs = performance.now()
  const attempts: number[] = []
  const loop = startReconnectLoop({
    attempt: () => {
      attempts.push(performance.now() - startMs)
      outcome(loop)
      return Promise.reject(new Error("refused"))
    },
    random: seededRandom(1),
  })
  return { attempts, loop, run: (ms) => vi.advanceTimersByTimeAsync(ms) }
}

test("the delay before a reconnection grows from a quick retry to 60 s, with jitter", () => {
  const random = seededRandom(3)
  const bounds = [0, 150, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]

  for (const [failures, most] of bounds.entries()) {
    for (let draw = 0; draw < 100; draw += 1) {
      const delayMs = retryDelayMs(failures, random)
      expect(delayMs).toBeGreaterThanOrEqual(most / 2)
      expect(delayMs).toBeLessThanOrEqual(most)
    }
  }
  expect(retryDelayMs(1_000_000, random)).toBeLessThanOrEqual(60_000)
})

test("a peer that never answers is called forever, finally about once a minute", async () => {
  const { attempts, run } = tried(() => undefined)

  await run(86_400_000)

  expect(attempts[0]).toBe(0)
  expect(attempts.length).toBeGreaterThan(1_400)
  expect(attempts.length).toBeLessThan(3_000)
})

test("a connected peer is not called, and one that disconnects is called at once", async () => {
  const { attempts, loop, run } = tried((self) => self.up())

  await run(3_600_000)
  expect(attempts).toEqual([0])
  loop.down()
  await run(1)

  expect(attempts).toEqual([0, 3_600_000])
  expect(vi.getTimerCount()).toBe(0)
})

test("a peer that accepts and closes each connection is not called in a loop", async () => {
  const { attempts, run } = tried((self) => {
    self.up()
    self.down()
  })

  await run(60_000)

  expect(attempts.length).toBeLessThan(12)
})

test("a demand to reconnect calls a peer at once, and starts over with short delays", async () => {
  const { attempts, loop, run } = tried(() => undefined)
  await run(600_000)
  const before = attempts.length

  loop.kick()
  await run(2_000)

  expect(attempts[before]).toBe(600_000)
  expect(attempts.length).toBeGreaterThanOrEqual(before + 3)
})

test("a demand to reconnect leaves an open connection alone", async () => {
  const { attempts, loop, run } = tried((self) => self.up())
  await run(10)

  loop.kick()
  await run(60_000)

  expect(attempts).toEqual([0])
})

test("a stopped reconnection loop makes no further call", async () => {
  const { attempts, loop, run } = tried(() => undefined)

  loop.stop()
  loop.kick()
  loop.down()
  await run(60_000)

  expect(attempts).toEqual([])
})
