// @module-tag long

// A script may hold a lock or a pipe while it runs quorate. No process that stays may keep it open.

import { describe, expect, onTestFinished, test } from "vitest"

import { findProcessesWithFileOpen } from "../../../src/io/machine/lock-holder.ts"
import { lab, type Lab } from "./quorate.ts"

/** Runs the next commands from a shell that has opened a file. Returns who has it open. */
function inScript(one: Lab, descriptor: number, first = ":"): () => readonly number[] {
  const lock = one.file("lock", "")
  const script = `${first}; exec ${descriptor}<"$0"; exec "$@"`
  one.command = ["/bin/bash", "-c", script, lock, ...one.command]
  // With this PATH, `up` finds no service manager.
  one.environment = { PATH: one.directory }
  onTestFinished(async () => {
    await one.run("down")
  })
  return () => findProcessesWithFileOpen(lock)
}

describe.runIf(process.platform === "linux")("a script's descriptor", () => {
  test("isn't kept by the member that `up` leaves running", async () => {
    const one = await lab()
    await one.loggedIn()
    const holders = inScript(one, 200)

    expect(await one.run("up")).toMatchObject({ code: 0 })

    expect(holders()).toEqual([])
  })

  test("isn't kept by the refresh worker", async () => {
    const one = await lab()
    await one.loggedIn()
    const holders = inScript(one, 200)
    one.server.knobs.delayAfterCommitMs = 3_000

    const { ended, process: command } = one.start("token", "--force")
    await expect.poll(() => one.server.counters().refreshes).toBe(1)

    expect(holders().filter((pid) => pid !== command.pid)).toEqual([])
    expect(await ended).toMatchObject({ code: 0 })
  })

  test("prevents no start if it is the last one that the limit allows", async () => {
    const one = await lab()
    await one.loggedIn()
    inScript(one, 199, "ulimit -n 200")

    expect(await one.run("up")).toMatchObject({ code: 0 })
  })
})
