import { expect, onTestFinished, test, vi } from "vitest"

import { ChangeNotifier } from "../../../../src/core/base/announcer.ts"
import type { ClusterStatus } from "../../../../src/core/ports/coordinator.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../../src/io/wire/status-fields.ts"
import { StatusFeed } from "../../../../src/session/features/status/status-feed.ts"

test("the messages of one refresh cost a subscriber one read of the status", () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const changes = new ChangeNotifier()
  let generation = 0
  const ready: ClusterStatus = { ...INITIAL_CLUSTER_STATUS, stage: "ready", cause: null }
  const status = vi.fn<() => ClusterStatus>(() => ({ ...ready, generation }))
  const coordinator = { status, watchStatus: changes.subscribe.bind(changes) }
  const heard: number[] = []
  new StatusFeed({ clock: systemClock, coordinator }).subscribe((now) => heard.push(now.generation))
  status.mockClear()

  while (generation < 10) {
    generation += 1
    changes.notify()
    vi.advanceTimersByTime(3)
  }
  vi.runAllTimers()

  expect([heard, status.mock.calls.length]).toEqual([[10], 1])
})
