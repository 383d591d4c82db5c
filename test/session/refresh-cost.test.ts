// The work between a demand and its token, in counts, which don't depend on the machine's load.

import { fdatasyncSync, fsyncSync } from "node:fs"
import { setImmediate } from "node:timers/promises"

import { expect, onTestFinished, test, vi } from "vitest"

import { systemClock } from "../../src/io/machine/clock.ts"
import { StatusReport } from "../../src/member/status.ts"
import { loggedIn, server } from "./profiles.ts"

vi.mock("node:fs", { spy: true })

test("a warm refresh takes three statuses and three syncs until its token", async () => {
  // How many timers fire during a refresh depends on its duration, so none does here.
  let isCounting = false
  const timer = systemClock.timer.bind(systemClock)
  vi.spyOn(systemClock, "timer").mockImplementation((atMs, fire) =>
    timer(atMs, () => isCounting || fire()),
  )
  const statuses = vi.spyOn(StatusReport.prototype, "status")
  onTestFinished(() => void vi.restoreAllMocks())
  const { session } = await loggedIn(await server())
  await session.getToken({ mode: "force" })
  isCounting = true
  await setImmediate()
  vi.clearAllMocks()

  await session.getToken({ mode: "force" })
  isCounting = false

  expect(statuses).toHaveBeenCalledTimes(3)
  // The refresh worker's two syncs, of the intent and the response, are in its own process.
  expect(fdatasyncSync).toHaveBeenCalledTimes(3)
  expect(fsyncSync).not.toHaveBeenCalled()
})
