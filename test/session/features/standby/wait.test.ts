import { expect, test } from "vitest"

import type { ClusterStatus, CoordinatorEvent } from "../../../../src/core/ports/coordinator.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../../src/io/wire/status-fields.ts"
import { TokenWait } from "../../../../src/session/features/tokens/token-wait.ts"

const VERSION = { epoch: 1, generation: 2 }
const CAUSE = "invalid_request"
const ENDED: ClusterStatus = {
  ...INITIAL_CLUSTER_STATUS,
  stage: "relogin",
  cause: CAUSE,
  leader: "desk",
}
const ATTEMPT = { type: "attempt", outcome: "misconfigured", durationMs: 5, waitedMs: 0 } as const
const STILL_WAITING = { code: "still waiting" }

test.each<[string, ClusterStatus["standby"], CoordinatorEvent | null, string]>([
  ["the status", "ready", null, STILL_WAITING.code],
  ["another attempt", "ready", { ...ATTEMPT, ...VERSION, cause: CAUSE }, STILL_WAITING.code],
  [
    "the standby login",
    "ready",
    { ...ATTEMPT, ...VERSION, cause: CAUSE, standby: true },
    "CLIENT_REFUSED",
  ],
  ["the status", undefined, null, "LOGIN_REQUIRED"],
])("a call after the shared login has ended: %s, standby %s", async (_, standby, event, code) => {
  const status = { ...ENDED, standby }
  const wait = new TokenWait({
    clock: systemClock,
    timeoutMs: 30_000,
    target: null,
    seen: VERSION,
    force: false,
    status: () => status,
    best: () => null,
    canRecoverFrom: () => false,
    refreshesWithoutQuorum: () => false,
  })

  wait.happened(event ?? { type: "status", status })
  wait.fail(STILL_WAITING)

  await expect(wait.token).rejects.toMatchObject({ code })
})
