// When a member calls a device that was removed in its absence. The world is simulated.

import { expect, test } from "vitest"

import { TODAY } from "../../../cluster/simulate/world/member-release.ts"
import type { TransportHandlers } from "../../../src/core/ports/transport.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import { NO_KEEP_ALIVE } from "../../helpers/without-timers.ts"

const HOUR_MS = 3_600_000

async function twoDevices() {
  const calls: string[] = []
  const handlers = new Map<string, TransportHandlers>()
  const coordinator: typeof TODAY.coordinator = ({ transport, ...options }) =>
    TODAY.coordinator({
      ...options,
      transport: {
        ...transport,
        start: (given) => (handlers.set(options.self, given), transport.start(given)),
        callRemoved: (removed) => void calls.push(...removed.map(({ id }) => id)),
      },
    })
  const programs = [{ ...TODAY, coordinator }]
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1, programs, ...NO_KEEP_ALIVE })
  await cluster.runFor(15_000)
  const { id } = cluster.member(1)
  /** Returns how often the device is called within an hour after the action. */
  const callsAfter = async (action: () => unknown): Promise<number> => {
    calls.length = 0
    await action()
    await cluster.runFor(HOUR_MS)
    return calls.filter((one) => one === id).length
  }
  const remove = (): Promise<void> => {
    cluster.member(1).crash()
    return cluster.finish(cluster.at(0).remove(id, true))
  }
  const restart = (): void => (cluster.member(0).crash(), cluster.member(0).start())
  const told = (): void => handlers.get(cluster.member(0).id)?.removalDelivered?.(id)
  return { callsAfter, cluster, remove, restart, told }
}

test("a removed device is called after the removal, a start and a refresh, but not while idle", async () => {
  const { callsAfter, cluster, remove, restart } = await twoDevices()

  expect(await callsAfter(remove)).toBeGreaterThanOrEqual(10)
  expect(await callsAfter(() => {})).toBe(0)
  expect(cluster.world.scheduler.nextAtMs()).toBe(null)
  expect(await callsAfter(() => cluster.demand(0, true))).toBe(1)
  expect(await callsAfter(restart)).toBeGreaterThanOrEqual(10)
})

test.each(["was told", "has been away for a month"])(
  "a removed device that %s is no longer called",
  async (what) => {
    const { callsAfter, cluster, remove, restart, told } = await twoDevices()
    await callsAfter(remove)

    if (what === "was told") told()
    else await cluster.runFor(31 * 24 * HOUR_MS)

    expect(await callsAfter(restart)).toBe(0)
  },
)

test("a device that left by itself isn't called", async () => {
  const { callsAfter, cluster } = await twoDevices()

  expect(await callsAfter(() => cluster.finish(cluster.at(1).leave()))).toBe(0)
})
