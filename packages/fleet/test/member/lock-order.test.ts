import { expect, test } from "vitest"

import { seededRandom } from "../../../../src/core/base/random.ts"
import { LockContentionTracker } from "../../src/member/lock-contention.ts"

test("a process asks the store about one login after the other", async () => {
  const order = new LockContentionTracker(seededRandom(1))
  const steps: string[] = []
  const ask = (name: string) => async (): Promise<void> => {
    steps.push(`asks about ${name}`)
    await Promise.resolve()
    steps.push(`knows ${name}`)
    if (name === "a") throw new Error("the store is away")
  }

  const done = await Promise.allSettled(["a", "b"].map((name) => order.oneAfterTheOther(ask(name))))

  expect(steps).toEqual(["asks about a", "knows a", "asks about b", "knows b"])
  expect(done.map(({ status }) => status)).toEqual(["rejected", "fulfilled"])
})

test("a process announces its refresh locks at once while others are faster", () => {
  const order = new LockContentionTracker(seededRandom(1))
  expect(order.isContested).toBe(false)

  order.lockRequested(true)
  expect(order.isContested).toBe(true)

  order.lockRequested(false)
  expect(order.isContested).toBe(false)
})
