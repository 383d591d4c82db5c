import { spawn } from "node:child_process"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { findProcessesWithFileOpen } from "../../../src/io/machine/lock-holder.ts"
import { testDirectory } from "../storage/directory.ts"

const HOLD = `require("fs").openSync(process.argv[1]); console.log("open"); setInterval(() => {}, 1000)`

test.runIf(process.platform !== "win32")(
  "the process that holds a file open is found, and the one that asks is not",
  async () => {
    const path = join(testDirectory(), "host.lock")
    writeFileSync(path, "")
    expect(findProcessesWithFileOpen(path)).toEqual([])

    const holder = spawn(process.execPath, ["--eval", HOLD, path])
    onTestFinished(() => void holder.kill("SIGKILL"))
    await once(holder.stdout, "data")

    expect(findProcessesWithFileOpen(path)).toEqual([holder.pid])
  },
)
