import { expect, onTestFinished, test, vi } from "vitest"

import type { ClusterStatus } from "../../src/core/ports/coordinator.ts"
import { systemClock } from "../../src/io/machine/clock.ts"
import { INITIAL_CLUSTER_STATUS } from "../../src/io/wire/status-fields.ts"
import { TokenWait } from "../../src/session/tokens/token-wait.ts"

test("a rejection ends the wait if a leader confirms it late, and without an event", async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const startMs = Date.now()
  const status = (): ClusterStatus => ({
    ...INITIAL_CLUSTER_STATUS,
    stage: "connecting",
    cause: "invalid_client",
    leader: Date.now() < startMs + 17_000 ? null : "desk",
    nextAttemptAt: startMs + 3_600_000,
  })
  const { token } = new TokenWait({
    clock: systemClock,
    timeoutMs: 30_000,
    target: null,
    seen: { epoch: 1, generation: 2 },
    force: false,
    status,
    best: () => null,
    canRecoverFrom: () => false,
    refreshesWithoutQuorum: () => false,
  })
  const error = token.catch((thrown: unknown) => thrown)

  await vi.advanceTimersByTimeAsync(31_000)

  expect(await error).toMatchObject({ code: "CLIENT_REFUSED" })
})
