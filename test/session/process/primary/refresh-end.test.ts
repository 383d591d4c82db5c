import { expect, onTestFinished, test } from "vitest"

import { machineLock } from "../../../../src/io/machine/lock.ts"
import { profileDirectory } from "../../../../src/io/machine/profile.ts"
import { waitUntilRefreshEnds } from "../../../../src/session/process/primary/refresh-end.ts"
import { directory } from "../../profiles.ts"

test("a closing process also waits for a request that has no marker, such as a resend", async () => {
  const profile = profileDirectory(directory())
  const worker = machineLock(profile.courierLock)
  onTestFinished(() => worker.close())
  expect(worker.tryAcquire()).toBe(true)
  let isAnswered = false
  setTimeout(() => {
    isAnswered = true
    worker.release()
  }, 100)

  await waitUntilRefreshEnds(profile, Infinity)

  expect(isAnswered).toBe(true)
})
