// A hedge must not make another process's pair invalid at a server that keeps only its newest one.

import { expect, test } from "vitest"

import type { RouteFaults } from "../../../../cluster/simulate/world/request.ts"
import { Fleet } from "./fleet.ts"

/** Process 1 has sent a request over this route two seconds ago. */
async function afterRequest(route: Partial<RouteFaults>): Promise<Fleet> {
  const fleet = new Fleet({ policy: { type: "grace", windowSeconds: 60, answers: "new" } })
  await fleet.logIn()
  fleet.world.setRoute(route)
  fleet.need(1, true)
  await fleet.runFor(2_000)
  return fleet
}

/** Process 0 takes over, and its request takes this route. Later requests have no fault. */
async function takeOver(fleet: Fleet, route: Partial<RouteFaults>): Promise<void> {
  fleet.world.setRoute({ requestLost: 0, slowMs: 0, ...route })
  fleet.need(0, true)
  await fleet.runFor(500)
  await fleet.login(0).run("take-over", { preview: false })
  await fleet.runFor(300)
  fleet.world.setRoute({ refused: 0, requestLost: 0 })
}

/** Waits until no hedge can follow, and refreshes once more. */
async function countsAfterRefresh(fleet: Fleet) {
  await fleet.runFor(400_000)
  fleet.world.setRoute({ slowMs: 0 })
  fleet.need(2, true)
  await fleet.runFor(5_000)
  return fleet.world.server.counts
}

test("the holder sends no hedge after a takeover has brought a pair", async () => {
  const fleet = await afterRequest({ requestLost: 1 })

  await takeOver(fleet, {})

  expect(await countsAfterRefresh(fleet)).toMatchObject({ refreshes: 2, revoked: 0 })
})

test("a takeover sends no hedge after the holder's slow response has brought a pair", async () => {
  const fleet = await afterRequest({ slowMs: 6_000 })

  await takeOver(fleet, { requestLost: 1 })

  expect(await countsAfterRefresh(fleet)).toMatchObject({ refreshes: 2, revoked: 0 })
})

test.for(["nobody", "another process"])(
  "a process's own pair doesn't withdraw its third request if %s has taken the lock",
  async (who) => {
    const fleet = await afterRequest({ slowMs: 12_000 })
    const { world } = fleet
    if (who === "another process") await takeOver(fleet, { refused: 1 })
    world.setRoute({ slowMs: 0, replyLost: 1 })
    await world.runFor(20_000, () => world.server.counts.refreshes === 2)
    world.setRoute({ replyLost: 0 })

    expect(await countsAfterRefresh(fleet)).toMatchObject({ refreshes: 4, revoked: 0 })
  },
)
