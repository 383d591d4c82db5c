import { describe, expect, test } from "vitest"

import { Outage } from "../../cluster/simulate/scenario/outages.ts"
import { MINUTE_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { NO_ROUTE_FAULTS, type RouteFaults } from "../../cluster/simulate/world/request.ts"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"

describe.each([1, 3])("the hold after a resend, with %i members", (members) => {
  /** Returns how long the refresh after the resend takes on the last member, in ms. */
  async function nextRefreshMs(
    policy: ReplayPolicy,
    route: Partial<RouteFaults>,
    meanwhile: (cluster: Scenario) => Promise<void> = async () => {},
  ): Promise<number> {
    const cluster = await Scenario.loggedIn({ members, policy })
    await cluster.expire()
    cluster.world.setRoute(route)
    cluster.demand(0)
    await cluster.runFor(1_000)
    cluster.world.setRoute(NO_ROUTE_FAULTS)
    await meanwhile(cluster)
    await cluster.until("the resend has brought a pair", () => cluster.all("1.2"), 10 * MINUTE_MS)
    cluster.use(members - 1)
    return cluster.until("there is a newer pair", () => cluster.all("1.3"), 10 * MINUTE_MS)
  }

  test.each(["strict", "confirm"] as const)(
    "is skipped under %s if the lost request was 150 s old",
    async (type) => {
      expect(await nextRefreshMs({ type }, { requestLost: 1 })).toBeLessThan(5_000)
    },
  )

  test("stays if the request was open during a sleep, and may have left at the wake", async () => {
    const sleep = async (cluster: Scenario): Promise<void> => {
      cluster.member(0).sleep()
      await cluster.runFor(200_000)
      cluster.member(0).wake()
    }

    const waitMs = await nextRefreshMs({ type: "confirm" }, { requestLost: 1 }, sleep)

    expect(waitMs).toBeGreaterThan(135_000)
  })

  test("stays after a hedge", async () => {
    const policy = { type: "grace", windowSeconds: 30, answers: "same" } as const

    expect(await nextRefreshMs(policy, { requestLost: 1 })).toBeGreaterThan(135_000)
  })

  test("stays after an early resend, because the failed request may still be queued", async () => {
    const cluster = await Scenario.loggedIn({ members })
    await cluster.expire()
    cluster.world.server.setFaults({ outage: { status: 500 } })
    cluster.demand(0)
    await cluster.runFor(1_000)
    cluster.world.server.setFaults({ outage: null })
    await cluster.until("the resend has brought a pair", () => cluster.all("1.2"))

    cluster.use(members - 1)

    const waitMs = await cluster.until("the next", () => cluster.all("1.3"), 10 * MINUTE_MS)
    expect(waitMs).toBeGreaterThan(145_000)
  })
})

test.for([1, 2, 3])(
  "a device that has waited without a quorum asks a peer as soon as it connects: seed %i",
  { tags: "long" },
  async (seed) => {
    const outage = await Outage.before({ devices: 5 }, { seed })
    const { holder, home, others, peer } = outage
    outage.cutPower(peer)
    await home.runFor(65 * MINUTE_MS)
    await home.getToken(holder)
    await home.runFor(1_000)
    outage.cutPower(holder, ...others)
    await outage.start(peer)
    const waiting = peer.application.session.getToken({ timeoutMs: 5 * MINUTE_MS })
    await home.runFor(MINUTE_MS)

    await outage.start(holder)
    await home.until("they are connected", () => home.isConnected(peer, holder))

    const connectedMs = home.nowMs
    expect(await home.finish(waiting)).toMatchObject({ generation: 2 })
    expect(home.nowMs - connectedMs).toBeLessThan(1_000)
  },
)
