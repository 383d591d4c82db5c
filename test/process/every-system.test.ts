// @module-tag long

// What users do first, with the package as it would be published. It runs on Linux, macOS and
// Windows, so it uses no shell and no signal except to kill a process.

import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { lab } from "./cli/quorate.ts"
import { application } from "./packed.ts"
import { removeFolder } from "../helpers/folders.ts"

test("the packed package keeps a login on every system, even if its host is killed during a refresh", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-package-"))
  onTestFinished(() => removeFolder(directory))
  const one = await lab()
  const entry = join(application(directory), "node_modules/quorate/dist/lib/entry.cjs")
  one.command = [process.execPath, entry]

  expect(await one.init()).toMatchObject({ code: 0 })
  const minted = JSON.stringify(await one.server.mint())
  expect(await one.runWithInput(minted, "login", "--import", "-")).toMatchObject({ code: 0 })
  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })

  const host = one.start("run", "--json")
  await host.prints(/"event":"started"/)
  one.server.knobs.delayBeforeCommitMs = Infinity
  const ipcClient = one.start("token", "--force", "--json")
  await expect.poll(() => one.server.counters().posts).toBe(2)
  host.process.kill("SIGKILL")
  await host.ended
  one.server.knobs.delayBeforeCommitMs = 0

  const { code, stderr, stdout } = await ipcClient.ended
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" })
  expect(JSON.parse(stdout)).toMatchObject({ generation: 3 })
  expect(await one.json("status")).toMatchObject({ value: { stage: "ready", generation: 3 } })
  expect(one.server.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0 })
})
