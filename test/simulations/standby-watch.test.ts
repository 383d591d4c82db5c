import { expect, test } from "vitest"

import type { ClusterStatus } from "../../src/core/ports/coordinator.ts"
import { coordinatorOf } from "../../src/session/contracts/coordinator-of.ts"
import { StandbySwitch } from "../../src/session/features/standby/coordinator.ts"
import { twoDevices } from "./standby-household.ts"

test("a gap that the member never announces doesn't end the watch for a standby login", async () => {
  const { laptop } = await twoDevices()
  const { clock, shared } = laptop.application
  let shown: Pick<ClusterStatus, "cause" | "stage"> = { stage: "relogin", cause: "invalid_grant" }
  let watchers = 0
  laptop.store.watch = () => ((watchers += 1), () => (watchers -= 1))
  const fallback = new StandbySwitch({
    shared: {
      ...coordinatorOf(shared, shared),
      status: () => ({ ...shared.status(), ...shown }),
      subscribe: () => () => {},
    },
    store: laptop.store,
    clock,
    isEnabled: true,
    hasNetwork: () => true,
    log: null,
  })

  for (const stage of ["relogin", "connecting", "relogin"] as const) {
    shown = { ...shown, stage }
    await fallback.start()
  }

  expect(watchers).toBe(1)
})
