import { expect, test } from "vitest"

import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { Snapshots, type SnapshotsOptions } from "../../../src/member/raft/snapshots.ts"

test.each([
  ["a newer pair postpones", true, 80],
  ["no other change postpones", false, 50],
])("%s the clean-up that saves a pair", (_, isNewPair, expectedMs) => {
  const scheduler = virtualScheduler()
  const times: number[] = []
  const snapshots = new Snapshots({ clock: memberClock(scheduler) } as unknown as SnapshotsOptions)
  snapshots.cleanUp = () => void times.push(scheduler.nowMs)

  snapshots.scheduleCleanUp(true)
  scheduler.schedule(30, () => snapshots.scheduleCleanUp(isNewPair))
  scheduler.runUntil(1_000)

  expect(times).toEqual([expectedMs])
})
