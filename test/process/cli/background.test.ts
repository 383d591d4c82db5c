// @module-tag long

// The process that `up` leaves in the background: its start, and the tickets that end with it.

import { execFileSync } from "node:child_process"
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"

import { describe, expect, onTestFinished, test } from "vitest"

import { type Lab, lab } from "./quorate.ts"

/** A device with a login, on which `up` installs no service. */
async function device(): Promise<Lab> {
  const one = await lab()
  await one.loggedIn()
  one.hasOwnProcesses = true
  onTestFinished(async () => {
    await one.run("down")
  })
  return one
}

const NO_WATCHES = `require("node:fs").watch = () => {
  throw Object.assign(new Error("System limit for number of file watchers reached"), { code: "ENOSPC" })
}
require("node:module").syncBuiltinESMExports()`
const ENDED = /ticket no longer works.*invite` again/s

describe.runIf(process.platform === "linux")("the background process", () => {
  test("starts and stops without file watches", async () => {
    const one = await device()
    one.environment = { NODE_OPTIONS: `--require=${one.file("no-watches.cjs", NO_WATCHES)}` }

    expect(await one.json("up")).toMatchObject({ code: 0, value: { runs: "background" } })
    expect(await one.run("down")).toMatchObject({ code: 0 })
    expect(await one.json("service", "status")).toMatchObject({ value: { running: false } })
  })

  test("that fails at its start is reported as ended", async () => {
    const one = await device()
    const stopFile = join(one.profile, "background")
    mkdirSync(stopFile)
    onTestFinished(() => rmSync(stopFile, { recursive: true }))

    expect((await one.json("up")).value["error"]).toMatchObject({
      code: "TIMEOUT",
      message: expect.stringMatching(/^quorate was started, but exited with \d+$/),
    })
  })

  test("ends its ticket at a restart, and the command says so", async () => {
    const one = await device()
    const repository = join(one.directory, "witness.git")
    execFileSync("git", ["init", "--quiet", "--bare", repository])
    await one.run("up")

    const invited = await one.run("invite")
    const first = await one.run("witness", repository)
    await one.run("invite")
    const repeated = await one.run("witness", repository)
    const moved = await one.run("set", "listen", "127.0.0.2:0")

    expect(invited.stderr).toContain("has a login already, `quorate up TICKET`")
    expect(first).toMatchObject({ code: 0, stderr: expect.stringMatching(ENDED) })
    expect(repeated).toMatchObject({ code: 0, stderr: expect.not.stringMatching(ENDED) })
    expect(moved).toMatchObject({ code: 0, stderr: expect.stringMatching(ENDED) })
  })
})
