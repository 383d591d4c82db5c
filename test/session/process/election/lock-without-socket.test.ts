import { expect, onTestFinished, test } from "vitest"

import { seededRandom } from "../../../../src/core/base/random.ts"
import type { Clock } from "../../../../src/core/ports/clock.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { machineLock } from "../../../../src/io/machine/lock.ts"
import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { PrimaryElection } from "../../../../src/session/process/election/primary-election.ts"
import { loggedIn, server } from "../../profiles.ts"

test("a process looks less and less often for a lock owner that has no socket", async () => {
  const { profile, session } = await loggedIn(await server())
  await session.close()
  const directory = openProfileDirectory(profile)
  const lock = machineLock(directory.hostLock)
  onTestFinished(() => lock.close())
  expect(lock.tryAcquire()).toBe(true)
  let nowMs = 0
  let attempts = 0
  const clock: Clock = {
    ...systemClock,
    nowMs: () => nowMs,
    timer(atMs, fire) {
      if (atMs > 600_000) return () => {}
      attempts += 1
      const immediate = setImmediate(() => ((nowMs = atMs), fire()))
      return () => clearImmediate(immediate)
    },
  }
  const election = new PrimaryElection({
    directory,
    clock,
    random: seededRandom(1),
    host: () => Promise.reject(new Error("the lock is taken")),
    prepare: () => {},
    patienceMs: 1_000,
    isShortLived: false,
    log: null,
  })
  onTestFinished(() => election.coordinator.close())

  await election.take()
  await expect.poll(() => nowMs).toBeGreaterThan(590_000)

  expect(attempts).toBeLessThan(250)
})
