// Runs the acceptance suite of engines against the one in memory, and tests the faults that
// simulations use.

import { describe, expect, test } from "vitest"

import { memoryEngine } from "../../../../cluster/simulate/world/fleet-store.ts"
import { engineSuite } from "../../../../cluster/simulate/suites/fleet-store.ts"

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
  const fleetStore = store.open()
  const first = (await fleetStore.swap("a", null, ONE, false)) ?? ""
  await fleetStore.secure("a", first)
  await fleetStore.swap("a", first, TWO, false)
  await fleetStore.swap("b", null, TWO, false)
  const runId = await fleetStore.runId()

  store.restart(1)
  expect([(await fleetStore.read("a"))?.bytes, await fleetStore.read("b")]).toEqual([TWO, null])
  expect(await fleetStore.runId()).not.toBe(runId)

  const second = await fleetStore.swap("b", null, TWO, false)
  store.restart(9)
  expect((await fleetStore.read("a"))?.bytes).toEqual(TWO)
  expect([await fleetStore.read("b"), second]).toEqual([null, "4"])
})

test("a memory engine that can't secure writes says so, and loses them", async () => {
  const store = memoryEngine({ secures: false })
  const fleetStore = store.open()
  const revision = (await fleetStore.swap("a", null, ONE, false)) ?? ""

  expect(await fleetStore.secure("a", revision)).toBe(false)
  store.restart(1)
  expect(await fleetStore.read("a")).toBe(null)
})

test("an eviction in the memory engine also removes secured records", async () => {
  const store = memoryEngine()
  const fleetStore = store.open()
  for (const name of ["a", "b", "c"]) {
    await fleetStore.secure(name, (await fleetStore.swap(name, null, ONE, false)) ?? "")
  }

  store.evict("a")
  expect([await fleetStore.read("a"), (await fleetStore.read("b"))?.bytes]).toEqual([null, ONE])
  store.evict()
  expect(await fleetStore.read("c")).toBe(null)
})

test("an unreachable memory engine rejects calls and reports no changes, and tells its watchers when it is back", async () => {
  const store = memoryEngine()
  const fleetStore = store.open()
  const told: string[] = []
  fleetStore.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )

  store.reach(false)
  await expect(fleetStore.read("a")).rejects.toMatchObject({ code: "TIMEOUT", kind: "retryable" })
  expect(told).toEqual([])
  store.reach(true)
  store.reach(true)
  await fleetStore.swap("a", null, ONE, true)

  expect(told).toEqual(["again", "a"])
})

test("messages to the memory engine can be late, lost and repeated", async () => {
  const held: (() => void)[] = []
  let isHeld = false
  const store = memoryEngine({
    carry: (_, arrive) => (isHeld ? void held.push(arrive) : arrive()),
  })
  const [fleetStore, other] = [store.open(), store.open()]
  const told: string[] = []
  fleetStore.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )

  isHeld = true
  const writing = fleetStore.swap("a", null, ONE, true)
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
