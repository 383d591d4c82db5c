// The work between a demand and its token, in counts, which don't depend on the machine's load.

import { fdatasyncSync, fsyncSync } from "node:fs"

import { expect, onTestFinished, test, vi } from "vitest"

import { systemClock } from "../../src/io/machine/clock.ts"
import { StatusReport } from "../../src/member/status.ts"
import { readCachedToken } from "../../src/session/profile/state/cached-token.ts"
import { loggedIn, server } from "./profiles.ts"

vi.mock("node:fs", { spy: true })

/** Returns a counter without the calls from timers, whose number depends on the time that passes. */
function countWithoutTimers(): () => { statuses: number; syncs: number } {
  onTestFinished(() => void vi.restoreAllMocks())
  const status = vi.spyOn(StatusReport.prototype, "status")
  const statuses = (): number => status.mock.calls.length
  const syncs = (): number =>
    vi.mocked(fdatasyncSync).mock.calls.length + vi.mocked(fsyncSync).mock.calls.length
  const timed = { statuses: 0, syncs: 0 }
  const timer = systemClock.timer.bind(systemClock)
  vi.spyOn(systemClock, "timer").mockImplementation((atMs, fire) =>
    timer(atMs, () => {
      const before = { statuses: statuses(), syncs: syncs() }
      fire()
      timed.statuses += statuses() - before.statuses
      timed.syncs += syncs() - before.syncs
    }),
  )
  return () => ({ statuses: statuses() - timed.statuses, syncs: syncs() - timed.syncs })
}

test("a warm refresh takes at most three statuses and three syncs until its token", async () => {
  const count = countWithoutTimers()
  const { profile, session } = await loggedIn(await server())
  const saved = async () => (await readCachedToken(profile))?.generation
  let [statuses, syncs] = [Infinity, Infinity]

  // The first round starts the worker, and any round may include work that is left from the last.
  for (const generation of [1, 2, 3]) {
    await expect.poll(saved, { timeout: 20_000 }).toBe(generation)
    const before = count()
    await session.getToken({ mode: "force" })
    statuses = Math.min(statuses, count().statuses - before.statuses)
    syncs = Math.min(syncs, count().syncs - before.syncs)
  }

  expect(statuses).toBeOneOf([1, 2, 3])
  // The refresh worker's two syncs, of the intent and the response, are in its own process.
  expect(syncs).toBeOneOf([1, 2, 3])
})
