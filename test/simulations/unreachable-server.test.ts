// The authorization server refuses connections for a while.
// @module-tag long

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { SimulatedRefreshWorker } from "../../cluster/simulate/world/refresh-worker.ts"
import { REMINDER_MS } from "../../src/member/login/waiting-callers.ts"
import { Apart } from "./storage-household.ts"

const PROMPT_MS = 15_000

/** The laptop runs alone with its storage witness, and its token has expired. */
async function aloneInOutage(): Promise<Apart> {
  const apart = await Apart.paired()
  await apart.home.runFor(2 * HOUR_MS)
  await apart.open(apart.laptop)
  apart.home.world.setRoute({ refused: 1 })
  return apart
}

describe("with a storage witness", () => {
  test.for([3_000, 15_000, 20_000, 600_000])(
    "after an outage of %i ms, a caller has its token within 15 s, for two locks in all",
    async (outageMs) => {
      const apart = await aloneInOutage()
      const { home, laptop, storage } = apart
      const { writes } = storage.counts
      const token = laptop.application.session.getToken({ timeoutMs: outageMs + PROMPT_MS })
      await home.runFor(outageMs)
      home.world.setRoute({ refused: 0 })

      await home.finish(token)

      expect(storage.counts.writes - writes).toBeLessThanOrEqual(4)
      expect(apart.harm).toEqual([])
    },
  )

  test("when the caller has given up, the attempts back off, and still bring the token", async () => {
    const apart = await aloneInOutage()
    const { home, laptop } = apart
    const { generation } = laptop.status()
    let attempts = 0
    await apart.getsToken(laptop)
    laptop.application.session.subscribe(({ type }) => (attempts += Number(type === "attempt")))
    await home.runFor(HOUR_MS)
    home.world.setRoute({ refused: 0 })
    await home.runFor(75_000)

    expect(attempts).toBeGreaterThanOrEqual(60)
    expect(attempts).toBeLessThan(160)
    expect(laptop.status().generation).toBe(generation + 1)
  })

  test("a device that can't connect finds the token that the other one has fetched", async () => {
    const tryConnection = vi.spyOn(SimulatedRefreshWorker.prototype, "tryConnection")
    onTestFinished(() => tryConnection.mockRestore())
    const apart = await aloneInOutage()
    const { desk, home, laptop } = apart
    await apart.getsToken(laptop)
    await apart.open(desk)
    // Only the desk's connections get through.
    const ofLaptop = tryConnection.mock.contexts[0]
    tryConnection.mockImplementation(async function (this: SimulatedRefreshWorker) {
      return this === ofLaptop ? "ECONNREFUSED" : null
    })
    home.world.setRoute({ refused: 0 })

    expect(await apart.getsToken(desk)).toBe(true)
    expect(await apart.getsToken(laptop, PROMPT_MS)).toBe(true)
  })

  test("a caller that makes one attempt fails at once", async () => {
    const apart = await aloneInOutage()
    const { home, laptop } = apart
    await apart.getsToken(laptop)
    const fromMs = home.nowMs

    await expect(home.getToken(laptop, { failFast: true })).rejects.toThrow(/ECONNREFUSED/)

    expect(home.nowMs - fromMs).toBeLessThan(1_000)
  })
})

describe.for([40, 50, 60])(
  "a caller that has repeated its demand %i times has its token within 15 s of the return",
  (count) => {
    async function waitThroughOutage(cluster: Scenario): Promise<void> {
      cluster.world.setRoute({ refused: 1, requestLost: 0 })
      for (let reminders = 0; reminders < count; reminders += 1) {
        cluster.demand(0)
        await cluster.runFor(REMINDER_MS)
      }
      cluster.world.setRoute({ refused: 0 })
      cluster.demand(0)
      await cluster.runFor(PROMPT_MS)
    }

    test("under a new lock", async () => {
      const cluster = await Scenario.loggedIn({ members: 3 })
      await waitThroughOutage(cluster)

      expect(cluster.status(0).generation).toBe(2)
    })

    test("by a resend that is due", async () => {
      const cluster = await Scenario.loggedIn({ lastResort: "resend", lifetimeSeconds: 300 })
      cluster.world.setRoute({ requestLost: 1 })
      cluster.demand(0)
      await cluster.runFor(1_000)
      await waitThroughOutage(cluster)

      expect(cluster.status(0).generation).toBe(2)
    })

    test("by a local fallback", async () => {
      const cluster = await Scenario.loggedIn({ members: 3, policy: { type: "multi-use" } })
      for (const at of [1, 2]) cluster.member(at).crashMachine()
      await waitThroughOutage(cluster)

      expect(cluster.status(0).generation).toBe(2)
    })
  },
)
