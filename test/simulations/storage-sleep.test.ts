// A device that announces its sleep while it refreshes through the storage witness.

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { Apart } from "./storage-household.ts"

test("a device that announces its sleep during a refresh leaves no lock behind", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop, storage } = apart
  await apart.visits(desk)
  for (let atMs = 500; atMs < 5_000; atMs += 1_000) {
    await home.runFor(2 * HOUR_MS)
    await apart.open(laptop)
    storage.callMs = 2_200
    laptop.application.session.getToken({ mode: "force" }).catch(() => {})
    await home.runFor(atMs)
    await home.finish(laptop.application.coordinator.suspend())
    apart.off(laptop)

    expect(await apart.visits(desk), `at ${atMs} ms`).toEqual([true])
  }
  expect(apart.harm).toEqual([])
})

test("a slow storage delays a sleep by less than five seconds", async () => {
  const apart = await Apart.paired()
  const { home, laptop, storage } = apart
  await apart.open(laptop)
  storage.callMs = 19_000
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.runFor(500)
  const fromMs = home.nowMs
  await home.finish(laptop.application.coordinator.suspend())
  expect(home.nowMs - fromMs).toBeGreaterThan(4_500)
  expect(home.nowMs - fromMs).toBeLessThan(5_000)
})

test("a refresh whose lock was never proposed doesn't delay the sleep", async () => {
  const apart = await Apart.paired()
  const { home, laptop } = apart
  await apart.open(laptop)
  // Each of a profile's processes announces the sleep.
  await home.finish(laptop.application.coordinator.suspend())
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.runFor(500)
  const fromMs = home.nowMs
  await home.finish(laptop.application.coordinator.suspend())
  expect(home.nowMs - fromMs).toBeLessThan(1_000)
})

test.each(["the deadline", "a wake"])("nothing is handed over after %s", async (end) => {
  const apart = await Apart.paired()
  const { home } = apart
  await apart.meet()
  const leader = home.devices.find((one) => one.status().role === "leader")!
  const { coordinator, session } = leader.application
  home.world.setRoute({ slowMs: end === "a wake" ? 2_000 : 8_000 })
  session.getToken({ mode: "force" }).catch(() => {})
  await home.runFor(500)

  const suspended = coordinator.suspend()
  await home.runFor(500)
  if (end === "a wake") coordinator.resume()
  await home.finish(suspended)
  await home.runFor(15_000)

  expect(leader.status()).toMatchObject({ role: "leader", generation: 2 })
})
