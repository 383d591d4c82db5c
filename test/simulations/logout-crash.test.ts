// A machine that loses power during a logout, in virtual time.

import { expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

test.each([1, 2, 3, 4])(
  "a sole voter that has reported a logout keeps it, if it crashes at write %i",
  async (nth) => {
    const cluster = await Scenario.loggedIn({ members: 1 })
    await cluster.runFor(60_000)
    const member = cluster.member(0)
    const coordinator = cluster.at(0)
    let hasReported = false
    coordinator.subscribe(() => {
      hasReported ||= !member.broken && coordinator.status().cause === "logged_out"
    })

    member.disk.plan(nth, { type: "crash", written: false })
    cluster.world.ask(() => coordinator.logout().catch(() => {}))
    await cluster.runFor(1_000)
    member.disk.unplan()
    member.crashMachine()
    // Without an election, it can't apply the entry again.
    member.disk.fill(true)
    member.start()
    await cluster.runFor(1_000)

    expect({ hasReported, serves: cluster.at(0).token() !== null }).not.toEqual({
      hasReported: true,
      serves: true,
    })
  },
)
