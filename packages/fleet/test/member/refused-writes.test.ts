// A store that answers reads but rejects writes, in virtual time. The real stores are in
// test/external/refused-writes.test.ts.

import { expect, test, vi } from "vitest"

import type { FleetWorldOptions } from "../../../../cluster/simulate/fleet/world.ts"
import { Fleet } from "./fleet.ts"

const MINUTE_MS = 60_000

/** Returns the causes that process 0 reports, four times a second. */
async function causesDuring(fleet: Fleet, ms: number): Promise<readonly unknown[]> {
  const causes = new Set<unknown>()
  for (let leftMs = ms; leftMs > 0; leftMs -= 250) {
    await fleet.runFor(250)
    causes.add(fleet.login(0).status().cause)
  }
  return [...causes]
}

const FAULTS = {
  store_refused: ({ world }: Fleet, isOn: boolean) => (world.isStoreFull = isOn),
  store_unreachable: ({ world }: Fleet, isOn: boolean) => world.store.reach(!isOn),
}
const CAUSES = ["store_refused", "store_unreachable"] as const

/** The store fails while process 0 waits for the server's response. */
async function failedInRefresh(cause: keyof typeof FAULTS, options: Partial<FleetWorldOptions>) {
  const onlyCopy = {
    received: vi.fn<() => void>(),
    held: vi.fn<() => void>(),
    settled: vi.fn<() => void>(),
    closed: vi.fn<() => void>(),
  }
  const fleet = new Fleet({ hasSpool: false, processes: 1, onlyCopy, ...options })
  await fleet.logIn()
  fleet.world.setRoute({ slowMs: 500 })
  fleet.need(0)
  await fleet.world.runFor(5_000, () => fleet.world.server.counts.posts === 1)
  FAULTS[cause](fleet, true)
  await fleet.runFor(2_000)
  return { fleet, onlyCopy }
}

test("a rejected refresh lock is named all the time, and requested again with backoff", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  const { server } = fleet.world
  fleet.world.isStoreFull = true

  fleet.need(0)

  expect(await causesDuring(fleet, MINUTE_MS)).toEqual(["store_refused"])
  expect(fleet.login(0).refusal?.message).toBe("the store is full")
  expect(fleet.world.refusals).toBeLessThan(20)
  expect(server.counts.posts).toBe(0)
  fleet.world.isStoreFull = false
  await fleet.runFor(10_000)
  expect(fleet.generations()).toEqual([2, 2, 2])
  expect(fleet.stages()).toEqual(["ready", "ready", "ready"])
  expect(fleet.login(0).refusal).toBe(null)
})

test.each(CAUSES)("with %s, a process serves, reports and saves its new token", async (cause) => {
  const { fleet, onlyCopy } = await failedInRefresh(cause, {})

  expect(await causesDuring(fleet, MINUTE_MS)).toEqual([cause])
  await fleet.runFor(4 * MINUTE_MS)
  expect(fleet.generations()).toEqual([2])
  expect(fleet.world.refusals).toBeLessThan(70)
  expect(onlyCopy.held).toHaveBeenCalled()

  onlyCopy.settled.mockClear()
  FAULTS[cause](fleet, false)
  await fleet.runFor(10_000)
  expect(onlyCopy.settled).toHaveBeenCalled()
  fleet.process(0).crash()
  fleet.process(0).start()
  await fleet.runFor(1_000)
  expect(fleet.generations()).toEqual([2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

test.each(CAUSES)("with %s, a closing process keeps trying before it gives up", async (cause) => {
  const { fleet, onlyCopy } = await failedInRefresh(cause, {})
  onlyCopy.settled.mockClear()

  void fleet.login(0).close()

  await fleet.runFor(MINUTE_MS)
  expect(onlyCopy.closed).not.toHaveBeenCalled()
  await fleet.runFor(2 * MINUTE_MS)
  expect(onlyCopy.closed).toHaveBeenCalledOnce()
  expect(onlyCopy.settled).not.toHaveBeenCalled()
})

test.each([{ hasSpool: true }, { policy: { type: "multi-use" } }] as const)(
  "with %j, the end of the process doesn't lose the login, so there is no warning",
  async (options) => {
    const { onlyCopy } = await failedInRefresh("store_refused", options)

    expect(onlyCopy.held).not.toHaveBeenCalled()
  },
)

test("a command is repeated with backoff, fails with the store's words, and leaves no timer", async () => {
  const fleet = new Fleet({ processes: 1 })
  await fleet.logIn()
  const { store } = fleet.world
  fleet.world.isStoreFull = true

  const failure = fleet
    .login(0)
    .run("logout", {})
    .catch((error: unknown) => error)
  await fleet.runFor(MINUTE_MS)

  expect(await failure).toMatchObject({
    code: "STORE_UNREACHABLE",
    kind: "retryable",
    message: "the store is full",
    statusCause: "store_refused",
  })
  expect(fleet.world.refusals).toBeLessThan(15)
  const { requests } = store
  await fleet.runFor(MINUTE_MS)
  expect(store.requests).toBe(requests)
  expect(fleet.stages()).toEqual(["ready"])
})

test("the new token is saved after the full store was unreachable too", async () => {
  const { fleet } = await failedInRefresh("store_refused", {})
  fleet.process(0).reaches = false
  await fleet.runFor(MINUTE_MS)
  expect(fleet.login(0).status().cause).toBe("store_unreachable")

  fleet.world.isStoreFull = false
  fleet.process(0).reaches = true
  await fleet.runFor(10_000)

  expect(fleet.login(0).unsavedPair.isOnlyCopy).toBe(false)
})

test("a command outlasts a short rejection", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  fleet.world.isStoreFull = true

  const done = fleet.login(0).run("logout", {})
  await fleet.runFor(10_000)
  fleet.world.isStoreFull = false
  await fleet.runFor(10_000)

  await done
  expect(fleet.generations()).toEqual([null, null, null])
})

test.each([
  ["an older record", ({ world }: Fleet) => world.store.restart(2)],
  ["no record", ({ world }: Fleet) => world.store.evict()],
])("a store with %s gets the newest one as soon as it accepts writes", async (_, forget) => {
  const fleet = new Fleet({ isCareless: true, processes: 1 })
  await fleet.logIn()
  fleet.need(0)
  await fleet.runFor(1_000)
  fleet.world.isStoreFull = true

  forget(fleet)
  fleet.login(0).recordChanged()

  expect(await causesDuring(fleet, MINUTE_MS)).toEqual(["store_refused"])
  expect(fleet.world.refusals).toBeLessThan(20)
  fleet.world.isStoreFull = false
  await fleet.runFor(10_000)
  fleet.process(0).crash()
  fleet.process(0).start()
  await fleet.runFor(1_000)
  expect(fleet.generations()).toEqual([2])
})
