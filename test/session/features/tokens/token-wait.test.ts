import { expect, onTestFinished, test, vi } from "vitest"

import type { ClusterStatus } from "../../../../src/core/ports/coordinator.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../../src/io/wire/status-fields.ts"
import { TokenWait } from "../../../../src/session/features/tokens/token-wait.ts"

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

test.for([
  [2_000, { generation: 3 }],
  [10_000, { code: "NO_VALID_TOKEN" }],
] as const)(
  "an untrusted certificate doesn't end the wait just as the next attempt begins (token after %i ms)",
  async ([afterMs, result]) => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const wait = new TokenWait({
      clock: systemClock,
      timeoutMs: 30_000,
      target: null,
      seen: { epoch: 1, generation: 2 },
      force: false,
      status: () => ({
        ...INITIAL_CLUSTER_STATUS,
        cause: "DEPTH_ZERO_SELF_SIGNED_CERT",
        leader: "desk",
      }),
      best: () => null,
      canRecoverFrom: () => false,
      refreshesWithoutQuorum: () => false,
    })
    const outcome = wait.token.catch((thrown: unknown) => thrown)

    await vi.advanceTimersByTimeAsync(afterMs)
    wait.happened({ type: "token", token: { epoch: 1, generation: 3 } as never })

    expect(await outcome).toMatchObject(result)
  },
)
