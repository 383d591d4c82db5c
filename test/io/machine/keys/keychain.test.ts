import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { readKeychain } from "../../../../src/io/machine/keys/keychain.ts"
import { isPosix, pretend } from "../../../helpers/portable.ts"
import { directory } from "../../../session/profiles.ts"

test.runIf(isPosix).each([
  ["darwin", 1],
  ["win32", 0],
] as const)(
  "a keychain that answers late may be asking the user, except on Windows: %s",
  async (platform, notices) => {
    const at = directory()
    const { execPath } = process
    const answer = `{"Secret":"${"ab".repeat(32)}"}`
    process.execPath = join(at, "node")
    onTestFinished(() => void (process.execPath = execPath))
    const late = `#!/bin/sh\nwhile [ ! -e '${at}/go' ]; do sleep 0.05; done\necho '${answer}'\n`
    writeFileSync(process.execPath, late, { mode: 0o700 })
    pretend(platform)
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
    onTestFinished(() => void vi.useRealTimers())
    const asking = vi.fn<() => void>()

    const reading = readKeychain({ account: "0".repeat(32), helper: null }, { asking })
    vi.advanceTimersByTime(1_000)
    writeFileSync(join(at, "go"), "")

    expect(await reading).toHaveLength(32)
    expect(asking).toHaveBeenCalledTimes(notices)
  },
)
