// Runs the acceptance suite of engines against the one in memory, and tests the faults that
// simulations use.

import { describe, expect, test } from "vitest"

import { memoryEngine } from "../../../cluster/simulate/world/engine.ts"
import { engineSuite } from "../../../cluster/simulate/suites/engine.ts"

const ONE = Uint8Array.of(1)
const TWO = Uint8Array.of(2)

describe("memoryEngine", () => {
  engineSuite({ test, expect }, () => {
    let isLosing = false
    const store = memoryEngine({
      carry(leg, arrive, fail) {
        if (leg !== "answer" || !isLosing) return arrive()
        isLosing = false
        fail()
      },
    })
    return Promise.resolve({
      open: () => store.open(),
      restart: () => Promise.resolve(store.restart()),
      loseAnswer: () => (isLosing = true),
      async until(condition) {
        for (let at = 0; at < 1_000 && !condition(); at += 1) await Promise.resolve()
        return condition()
      },
      destroy: () => Promise.resolve(),
    })
  })
})

test("a failover of the memory engine loses the last writes, but none that was secured", async () => {
  const store = memoryEngine()
  const engine = store.open()
  const first = (await engine.swap("a", null, ONE, false)) ?? ""
  await engine.secure("a", first)
  await engine.swap("a", first, TWO, false)
  await engine.swap("b", null, TWO, false)
  const life = await engine.life()

  store.restart(1)
  expect([(await engine.read("a"))?.bytes, await engine.read("b")]).toEqual([TWO, null])
  expect(await engine.life()).not.toBe(life)

  const second = await engine.swap("b", null, TWO, false)
  store.restart(9)
  expect((await engine.read("a"))?.bytes).toEqual(TWO)
  expect([await engine.read("b"), second]).toEqual([null, "4"])
})

test("a memory engine that can't secure writes says so, and loses them", async () => {
  const store = memoryEngine({ secures: false })
  const engine = store.open()
  const revision = (await engine.swap("a", null, ONE, false)) ?? ""

  expect(await engine.secure("a", revision)).toBe(false)
  store.restart(1)
  expect(await engine.read("a")).toBe(null)
})

test("an eviction in the memory engine also removes secured records", async () => {
  const store = memoryEngine()
  const engine = store.open()
  for (const name of ["a", "b", "c"]) {
    await engine.secure(name, (await engine.swap(name, null, ONE, false)) ?? "")
  }

  store.evict("a")
  expect([await engine.read("a"), (await engine.read("b"))?.bytes]).toEqual([null, ONE])
  store.evict()
  expect(await engine.read("c")).toBe(null)
})

test("an unreachable memory engine rejects calls and reports no changes, and tells its watchers when it is back", async () => {
  const store = memoryEngine()
  const engine = store.open()
  const told: string[] = []
  engine.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )

  store.reach(false)
  await expect(engine.read("a")).rejects.toMatchObject({ code: "TIMEOUT", kind: "retryable" })
  expect(told).toEqual([])
  store.reach(true)
  store.reach(true)
  await engine.swap("a", null, ONE, true)

  expect(told).toEqual(["again", "a"])
})

test("messages to the memory engine can be late, lost and repeated", async () => {
  const held: (() => void)[] = []
  let isHeld = false
  const store = memoryEngine({
    carry: (_, arrive) => (isHeld ? void held.push(arrive) : arrive()),
  })
  const [engine, other] = [store.open(), store.open()]
  const told: string[] = []
  engine.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )

  isHeld = true
  const writing = engine.swap("a", null, ONE, true)
  isHeld = false
  expect(await other.read("a")).toBe(null)
  isHeld = true
  held.shift()?.()
  isHeld = false
  expect(told).toEqual([])
  const [notice, answer] = held
  notice?.()
  notice?.()
  answer?.()

  expect([await writing, told]).toEqual(["1", ["a", "a"]])
})
