// Before a process ends, it waits for a response of the server that would be lost otherwise.

import { expect, test } from "vitest"

import type { ClusterStatus } from "../../../../src/core/ports/coordinator.ts"
import { waitUntilSafeToExit } from "../../../../src/session/process/primary/last-answer.ts"
import { memberClock, virtualScheduler } from "../../../../cluster/simulate/world/clock.ts"
import { FakeMember } from "../../../io/machine/fake-member.ts"

const SELF = { id: "m.1", self: true } as ClusterStatus["members"][number]
const HOLDING = { holder: "m.1", members: [SELF] } as const

/**
 * How long a process waits that is closed in the middle of a refresh, in ms, and what its member
 * was asked to do.
 */
async function wait(
  told: Partial<ClusterStatus>,
  options: { endsAll: boolean; answerMs?: number; commits?: boolean },
): Promise<{ readonly ms: number; readonly heard: readonly string[] }> {
  const { answerMs = Infinity, commits = true, endsAll } = options
  const scheduler = virtualScheduler()
  const member = new FakeMember()
  member.told = told
  let isOver = false
  const clock = memberClock(scheduler)
  if (answerMs < Infinity) {
    scheduler.schedule(answerMs, () => {
      if (commits) member.told = { ...told, holder: null }
    })
  }
  const lock = {
    tryAcquire: () => scheduler.nowMs >= answerMs,
    release: () => {},
    close: () => {},
  }
  const waiting = waitUntilSafeToExit({ coordinator: member, clock, lock: () => lock, endsAll })
  void waiting.then(() => (isOver = true))
  for (;;) {
    // Lets all promises settle, and then goes on to the next moment at which something happens.
    await new Promise((resolve) => setImmediate(resolve))
    if (isOver) return { ms: scheduler.nowMs, heard: member.heard }
    scheduler.step()
  }
}

test("a closing process does not wait for a refresh worker that outlives it", async () => {
  expect(await wait(HOLDING, { endsAll: false })).toEqual({ ms: 0, heard: [] })
})

test("when the main process of a container closes, it starts no new refresh, and ends at once if none is pending", async () => {
  expect(await wait({}, { endsAll: true })).toEqual({ ms: 0, heard: ["suspend"] })
})

test("when the main process of a container closes, it waits for the response of its refresh for up to 120 s", async () => {
  const inLog = await wait(HOLDING, { endsAll: true, answerMs: 3_000 })
  const onDisk = await wait(HOLDING, { endsAll: true, answerMs: 3_000, commits: false })
  const never = await wait(HOLDING, { endsAll: true })

  expect([inLog.ms, onDisk.ms, never.ms]).toEqual([3_000, 3_250, 120_000])
})

test("when an application without a refresh worker closes, it waits for the response of its refresh for up to 10 s", async () => {
  expect((await wait({ ...HOLDING, courier: "inline" }, { endsAll: false })).ms).toBe(10_000)
})
