// Tests what users do first, and what differs most from Linux, with Node for Windows under Wine.
// `npm run windows` runs all tests that CI runs on Windows.

import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import { expect, test } from "vitest"

import { UNREACHED } from "../process/registry.ts"

const COMMAND = join(import.meta.dirname, "../../scripts/windows.ts")
const TESTS = [
  "test/process/every-system.test.ts",
  "test/io/machine/windows",
  "test/io/machine/ipc",
  "test/io/machine/profile.test.ts",
]

test("on Windows' own Node the packed package keeps a login, and its processes find each other", async ({
  skip,
}) => {
  const child = spawn(process.execPath, [COMMAND, ...TESTS], { stdio: ["ignore", "pipe", "pipe"] })
  const ended = once(child, "close")
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)])
  const [code] = (await ended) as [number | null]

  skip(code !== 0 && UNREACHED.test(stderr), "the npm registry is not reached")
  expect(code, `${stderr}${stdout}`).toBe(0)
  expect(stdout).toContain("the packed package keeps a login on every system")
})
