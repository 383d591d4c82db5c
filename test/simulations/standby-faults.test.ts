// Each seed of the simulator also runs this story. More seeds of it alone are cheap.

import { expect, test } from "vitest"

import { liveStandbyFaults } from "../../cluster/simulate/availability/standby-faults.ts"

test.for(Array.from({ length: 12 }, (_, at) => at + 1))(
  "a device gets a token, or a button that leads to one (seed %i)",
  async (seed) => {
    expect(await liveStandbyFaults(seed)).toBeNull()
  },
)

test("a standby login serves a device that learns of a new login and of its end at once", async () => {
  expect(await liveStandbyFaults(180_004_630)).toBeNull()
})
