// When a refresh that no caller waits for begins after a sleep.

import { describe, expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE = 60_000
const DAY = 86_400_000

test("a change of the network postpones nothing", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, lifetimeSeconds: 300, real: false })
  cluster.at(0).used()
  await cluster.runFor(170_000)
  cluster.at(0).resume()
  await cluster.runFor(60_000)

  expect(cluster.status(0).generation).toBe(2)
})

describe.each([false, true])("after a sleep (the monotonic clock counts it: %s)", (countsSleep) => {
  async function woken(sleptMs: number): Promise<Scenario> {
    const clocks = [{ skewMs: 0, drift: 0, countsSleep }]
    const options = { members: 1, lifetimeSeconds: 3_600, clocks }
    const cluster = await Scenario.loggedIn({ ...options, real: false })
    cluster.at(0).used()
    await sleep(cluster, sleptMs)
    return cluster
  }

  async function sleep(cluster: Scenario, ms: number): Promise<void> {
    cluster.member(0).sleep()
    await cluster.runFor(ms)
    cluster.member(0).wake()
  }

  test("a token that is due is refreshed only after two minutes awake", async () => {
    const cluster = await woken(60 * MINUTE)
    await cluster.runFor(MINUTE)
    await sleep(cluster, 60 * MINUTE)
    await cluster.runFor(1.9 * MINUTE)
    expect(cluster.status(0).generation).toBe(1)

    await cluster.runFor(0.3 * MINUTE)
    expect(cluster.status(0).generation).toBe(2)
  })

  test("an input that comes before the first timer doesn't start the refresh", async () => {
    const cluster = await woken(50 * MINUTE)
    cluster.at(0).used()
    await cluster.runFor(MINUTE)

    expect(cluster.status(0).generation).toBe(1)
  })

  test("a caller gets its token at once", async () => {
    const cluster = await woken(60 * MINUTE)
    cluster.demand(0)
    await cluster.runFor(10_000)

    expect(cluster.status(0).generation).toBe(2)
  })

  test("a refresh token that would expire is refreshed at once", async () => {
    const cluster = await woken(6 * DAY)
    await cluster.runFor(10_000)

    expect(cluster.status(0).generation).toBe(2)
  })
})
