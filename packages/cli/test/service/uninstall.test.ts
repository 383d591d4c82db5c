import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { machineLock } from "../../../../src/io/machine/lock.ts"
import { directory } from "../../../../test/session/profiles.ts"
import { uninstall } from "../../src/commands/up/service.ts"
import type { Context } from "../../src/context.ts"
import { lockPath } from "../../src/service/stop-file.ts"

test("Ctrl-C ends the wait of `down` for a background process that doesn't stop", async () => {
  const profile = directory()
  writeFileSync(join(profile, "background"), "")
  const background = machineLock(lockPath(profile, "background"))
  onTestFinished(() => background.close())
  expect(background.tryAcquire()).toBe(true)
  const ctrlC = new AbortController()

  const down = uninstall({ profile, signal: ctrlC.signal } as Context)
  ctrlC.abort()

  await expect(down).rejects.toMatchObject({ name: "AbortError" })
})
