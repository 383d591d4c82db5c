/** Sessions to measure, and their series as Prometheus reads them. */

import { onTestFinished, vi } from "vitest"

import type {
  AttemptEvent,
  Coordinator,
  CurrentToken,
} from "../../../src/core/ports/coordinator.ts"
import { ClusterSession } from "../../../src/session/assembly/session.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"

/** The time at which the simulated world begins. */
export const NOW = 1_800_000_000_000

/** A session with a coordinator that the test controls, and a wall clock that stands still. */
export function sessionOf(coordinator: Coordinator): ClusterSession {
  vi.useFakeTimers({ toFake: ["Date"], now: NOW })
  onTestFinished(() => void vi.useRealTimers())
  const clock = memberClock(virtualScheduler())
  return new ClusterSession({ coordinator, clock, provider: null, release: () => {} })
}

/** Maps `name{labels}` to the value. */
export function seriesOf(text: string): Readonly<Record<string, number>> {
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"))
  return Object.fromEntries(
    lines.map((line) => {
      const at = line.lastIndexOf(" ")
      return [line.slice(0, at), Number(line.slice(at + 1))]
    }),
  )
}

export function attempt(told: Partial<AttemptEvent>): AttemptEvent {
  const failed = { type: "attempt", outcome: "unspent", cause: "ECONNREFUSED" } as const
  return { ...failed, epoch: 1, generation: 1, durationMs: 20, waitedMs: null, ...told }
}

export function token(generation: number, told: Partial<CurrentToken> = {}): CurrentToken {
  return {
    accessToken: "secret",
    tokenType: "Bearer",
    expiresAtMs: NOW + 600_000,
    endsAtUptimeMs: 600_000,
    generation,
    epoch: 1,
    scope: null,
    refreshedHere: true,
    ...told,
  }
}
