// The scenario driver's own promises: the product's defaults, and checkers that can't be missed.

import { expect, onTestFinished, test, vi } from "vitest"

import { MINUTE_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { TODAY } from "../../cluster/simulate/world/member-release.ts"
import { DEFAULT_REFRESH_POLICY } from "../../src/core/refresh/planner/refresh-policy.ts"

/** The member asks for a login although its token is valid, which breaks invariant 7. */
async function wronglyRejected(): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, real: false })
  cluster.world.server.setFaults({ isWrong: true })
  cluster.demand(0)
  return cluster
}

test("a member has the product's defaults, and its standby login never resends", async () => {
  const spy = vi.spyOn(TODAY, "coordinator")
  onTestFinished(() => spy.mockRestore())
  const home = await Scenario.withDevices({ invited: [] })

  await home.logInStandby(home.device(0))

  const policies = spy.mock.calls.map(([options]) => options.refreshPolicy)
  expect(policies[0]).toEqual(DEFAULT_REFRESH_POLICY)
  expect(policies.at(-1)).toEqual({ ...DEFAULT_REFRESH_POLICY, lastResort: "ask" })
})

test("a waiver covers only the invariant that it names", async () => {
  const cluster = await wronglyRejected()
  cluster.waive(2, "it is not the one that breaks")

  await expect(cluster.runFor(MINUTE_MS)).rejects.toThrow("invariant 7: m0 says relogin")

  // Otherwise the check at the end would fail this test.
  Object.assign(cluster.violations, { length: 0 })
})

test("a waived invariant stops nothing", async () => {
  const cluster = await wronglyRejected()
  cluster.waive(7, "the server rejects a valid token")

  await cluster.runFor(MINUTE_MS)

  expect(cluster.stages()).toEqual(["relogin invalid_grant"])
})

// oxlint-disable-next-line vitest/expect-expect -- only the check after the test may fail it
test.fails("a test fails even if it catches the error of a broken invariant", async () => {
  const cluster = await wronglyRejected()

  await cluster.runFor(MINUTE_MS).catch(() => {})
})

test("time doesn't pass between the steps of an action that waits for nothing", async () => {
  const { world } = await Scenario.loggedIn()
  const askedAtMs = world.scheduler.nowMs
  let doneAtMs = null

  world.ask(async () => {
    await Promise.resolve()
    doneAtMs = world.scheduler.nowMs
  })
  await world.runUntil(askedAtMs + 60_000)

  expect(doneAtMs).toBe(askedAtMs)
})
