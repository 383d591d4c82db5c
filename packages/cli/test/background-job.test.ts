// @module-tag long

// A real terminal, in which a shell runs a program in the foreground and then with `&`.

import { execFile } from "node:child_process"
import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, test } from "vitest"

import { testDirectory } from "../../../test/io/storage/directory.ts"

const PASTE = new URL("../src/commands/login/paste.ts", import.meta.url).href
const hasTools = process.platform === "linux" && ["/usr/bin/script", "/bin/ps"].every(existsSync)

test.runIf(hasTools).for([
  ["with /proc", "/proc/self/stat"],
  ["without /proc, as on macOS", "/missing"],
])("a background job doesn't read its terminal, %s", async ([, stat]) => {
  const cwd = testDirectory()
  writeFileSync(
    join(cwd, "job.mjs"),
    `import fs from "node:fs"
    import { syncBuiltinESMExports } from "node:module"
    const { canReadPaste } = await import(${JSON.stringify(PASTE)})
    const read = fs.readFileSync
    fs.readFileSync = (file, ...more) => read(file === "/proc/self/stat" ? "${stat}" : file, ...more)
    syncBuiltinESMExports()
    console.log("reads:" + canReadPaste())`,
  )
  const job = `"${process.execPath}" job.mjs`
  const args = ["-qc", `set -m; ${job}; ${job} & wait`, "/dev/null"]
  const env = { ...process.env, SHELL: "/bin/bash" }

  const { stdout } = await promisify(execFile)("/usr/bin/script", args, { cwd, env })

  expect(stdout.match(/(?<=reads:)\w+/g)).toEqual(["true", "false"])
})
