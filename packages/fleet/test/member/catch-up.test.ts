import { expect, test } from "vitest"

import { ClusterSession } from "../../../../src/session/assembly/session.ts"
import { rejectDeviceCommand } from "../../src/member/commands.ts"
import { Fleet } from "./fleet.ts"

test("catchUp says whether the store was reached", async () => {
  const fleet = new Fleet({ processes: 1 })
  await fleet.logIn()
  const coordinator = fleet.login(0)
  const parts = { coordinator, clock: coordinator.clock, provider: null, release: () => {} }
  const session = new ClusterSession({ ...parts, invite: rejectDeviceCommand })
  const results: boolean[] = []

  for (const isUp of [true, false]) {
    for (const process of fleet.world.processes) process.reaches = isUp
    void session.catchUp().then((result) => results.push(result))
    await fleet.runFor(10_000)
  }

  expect(results).toEqual([true, false])
})
