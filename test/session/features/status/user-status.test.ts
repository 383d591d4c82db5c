import { expect, test } from "vitest"

import { memberClock, virtualScheduler } from "../../../../cluster/simulate/world/clock.ts"
import type { ClusterStatus } from "../../../../src/core/ports/coordinator.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../../src/io/wire/status-fields.ts"
import { UserStatus } from "../../../../src/session/features/status/user-status.ts"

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
  const lost = { cause: "no_quorum", noQuorumSince: 41_000 }

  expect(shown([0, busy], [40, busy], [41, lost], [46, lost], [71, lost])).toEqual([
    "retrying http_503 brief",
    "connecting http_503 long",
    "connecting http_503",
    "connecting no_quorum",
    "connecting no_quorum long",
  ])
})

test("an election just before the cause is first named doesn't become that cause", () => {
  const busy = { cause: "http_503", quorum: true }
  const lost = { cause: "no_quorum", noQuorumSince: 13_800 }

  expect(shown([0, busy], [5, busy], [13.8, lost], [14, lost], [14.3, busy]).slice(3)).toEqual([
    "connecting http_503",
    "connecting http_503",
  ])
})

const alone = { cause: "no_quorum" }

test.each<[Partial<ClusterStatus>, number]>([
  [{ cause: "found_unsent" }, 2],
  [{ cause: "starting", standby: "needed" }, 5],
  [{ cause: "host_lost" }, 14],
  [{ cause: "invalid_client" }, 0],
  [{ cause: "logged_out", stage: "relogin" }, 0],
  [{ cause: null, stage: "ready" }, 0],
])("%j replaces a banner after %i s", (next, seconds) => {
  const reports = Array.from({ length: 20 }, (_, at) => [21 + at, next] as const)

  const later = shown([0, alone], [20, alone], ...reports).slice(2)

  expect(later.findIndex((one) => !one.includes("no_quorum"))).toBe(seconds)
})

test("a banner that explains nothing gives way at once", () => {
  const pending = { cause: "token_pending" }

  expect(shown([0, pending], [14, pending], [15, { cause: "holder_away" }]).at(-1)).toBe(
    "connecting holder_away",
  )
})

test("a call keeps its banner up until it ends, whatever the member reports", () => {
  const scheduler = virtualScheduler()
  const user = new UserStatus(memberClock(scheduler, { wallOffsetMs: 0 }))
  const ready: ClusterStatus = { ...INITIAL_CLUSTER_STATUS, stage: "ready", cause: null }
  const end = user.addCall()
  scheduler.runFor(20_000)
  user.of({ ...INITIAL_CLUSTER_STATUS, ...alone })

  expect(user.of(ready)).toMatchObject({ stage: "connecting", cause: "no_quorum" })
  end()
  expect(user.of(ready)).toEqual(ready)
})

test("a wait doesn't begin again under the next primary process", () => {
  const last = shown(
    [0, alone],
    [20, alone],
    [21, { stage: "ready", cause: "host_lost" }],
    [22, { stage: "ready", cause: "starting" }],
    [22, alone],
  ).at(-1)

  expect(last).toBe("connecting no_quorum")
})
