// An IPC client that may be the next primary process prepares for that: it loads what a primary
// process needs and runs it once.

import { existsSync, mkdtempSync, readdirSync, utimesSync } from "node:fs"

import { expect, onTestFinished, test, vi } from "vitest"

import { openUnlogged } from "../../../../src/session/process/open/open-profile.ts"
import { warmUp } from "../../../../src/session/process/open/warm-up.ts"
import { removeFolder } from "../../../helpers/folders.ts"

test.runIf(process.platform === "linux")(
  "a warm-up leaves no files behind, and removes only those of a warm-up that was killed",
  async () => {
    // No process here has this number.
    const killed = mkdtempSync("/dev/shm/quorate-rehearsal-99999999-")
    const inContainer = mkdtempSync("/dev/shm/quorate-rehearsal-99999999-")
    onTestFinished(() => removeFolder(inContainer))
    utimesSync(killed, 0, 0)
    const stages = (): readonly string[] =>
      readdirSync("/dev/shm").filter((name) => name.startsWith(`quorate-rehearsal-${process.pid}-`))

    const rehearsal = warmUp(openUnlogged)

    expect(stages()).toHaveLength(1)
    await rehearsal
    expect(stages()).toEqual([])
    expect(existsSync(killed)).toBe(false)
    expect(existsSync(inContainer)).toBe(true)
  },
)

test.runIf(process.platform === "linux")("a warm-up writes nothing to the log", async () => {
  vi.stubEnv("QUORATE_LOG", "debug")
  const said = vi.spyOn(console, "error").mockImplementation(() => {})
  onTestFinished(() => {
    vi.unstubAllEnvs()
    said.mockRestore()
  })

  await warmUp(openUnlogged)

  expect(said.mock.calls).toEqual([])
})
