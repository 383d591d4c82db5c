// @module-tag long

// Runs the whole command on Linux without the features that Windows lacks
// (`test/programs/as-windows.ts`).

import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { programOf } from "../../cluster/programs.ts"
import { type Lab, lab, objectOf } from "./cli/quorate.ts"

async function windows(): Promise<Lab> {
  const one = await lab()
  const entry = programOf("packages/cli/src/entry.ts")
  one.command = [process.execPath, "--import", programOf("test/programs/as-windows.ts"), entry]
  return one
}

test.runIf(process.platform === "linux")(
  "if open files cannot be removed, the background process still ends when it is told to, and `reset` leaves nothing",
  async () => {
    const one = await windows()
    await one.loggedIn()
    expect(await one.json("up")).toMatchObject({ code: 0, value: { runs: "background" } })

    expect(await one.run("service", "uninstall")).toMatchObject({ code: 0, stderr: "" })
    expect(await one.json("service", "status")).toMatchObject({ value: { running: false } })
    expect(await one.json("up")).toMatchObject({ code: 0, value: { runs: "background" } })
    expect(await one.json("reset", "--yes")).toMatchObject({ code: 0, value: { reset: true } })
    expect(existsSync(one.profile)).toBe(false)
  },
)

test.runIf(process.platform === "linux")(
  "a login survives the death of its host on a system without modes, hard links or socket files",
  async () => {
    const one = await windows()
    expect(await one.init()).toMatchObject({ code: 0 })
    const minted = JSON.stringify(await one.server.mint())
    expect(await one.runWithInput(minted, "login", "--import", "-")).toMatchObject({ code: 0 })

    const host = one.start("run", "--json")
    await host.prints(/"event":"started"/)
    one.server.knobs.delayBeforeCommitMs = Infinity
    const ipcClient = one.start("token", "--force", "--json")
    await expect.poll(() => one.server.counters().posts).toBe(1)
    host.process.kill("SIGKILL")
    await host.ended
    one.server.knobs.delayBeforeCommitMs = 0

    expect(objectOf((await ipcClient.ended).stdout)).toMatchObject({ generation: 2 })
    expect(existsSync(join(one.profile, "socket"))).toBe(false)
    expect(readdirSync(one.profile)).toEqual(expect.arrayContaining(["pipe", "pipe.secret"]))
    expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })

    const next = one.start("run", "--json", "--until-stdin-ends")
    await next.prints(/"event":"started"/)
    expect(await one.json("token")).toMatchObject({ code: 0, value: { generation: 2 } })
    next.process.stdin?.end()
    expect(await next.ended).toMatchObject({ code: 0, stderr: "" })
  },
)
