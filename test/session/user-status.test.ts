import { expect, test } from "vitest"

import { memberClock, virtualScheduler } from "../../cluster/simulate/world/clock.ts"
import type { ClusterStatus } from "../../src/core/ports/coordinator.ts"
import { INITIAL_CLUSTER_STATUS } from "../../src/io/wire/status-fields.ts"
import { UserStatus } from "../../src/session/status/user-status.ts"

/** Returns what the user gets for each report, which comes at its second. */
function shown(...reports: readonly (readonly [number, Partial<ClusterStatus>])[]): string[] {
  const scheduler = virtualScheduler()
  const user = new UserStatus(memberClock(scheduler, { wallOffsetMs: 0 }))
  return reports.map(([second, report]) => {
    scheduler.runFor(second * 1_000 - scheduler.nowMs)
    const { cause, stage, waitLength } = user.of({ ...INITIAL_CLUSTER_STATUS, ...report })
    return [stage, cause, waitLength].filter(Boolean).join(" ")
  })
}

test("an election doesn't replace the cause on the screen, but a lasting loss of the quorum does", () => {
  const busy = { cause: "http_503", quorum: true }
  const alone = { cause: "no_quorum", noQuorumSince: 41_000 }

  expect(shown([0, busy], [40, busy], [41, alone], [46, alone], [71, alone])).toEqual([
    "retrying http_503 brief",
    "connecting http_503 long",
    "connecting http_503",
    "connecting no_quorum",
    "connecting no_quorum long",
  ])
})

test("an old rejection in the log is shown only once this device's attempt has failed too", () => {
  const rejected = { cause: "invalid_client", quorum: true }

  expect(
    shown(
      [0, { cause: "no_quorum" }],
      [1, { ...rejected, nextAttemptAt: 1_100 }],
      [1, rejected],
      [1, { ...rejected, holder: "a" }],
      [2, rejected],
    ),
  ).toEqual([
    "retrying no_quorum brief",
    "retrying token_pending brief",
    "retrying token_pending brief",
    "retrying token_pending brief",
    "connecting invalid_client",
  ])
})

test("a wait doesn't begin again under the next primary process", () => {
  const alone = { cause: "no_quorum" }

  const last = shown(
    [0, alone],
    [20, alone],
    [21, { stage: "ready", cause: "host_lost" }],
    [22, { stage: "ready", cause: "starting" }],
    [22, alone],
  ).at(-1)

  expect(last).toBe("connecting no_quorum")
})
