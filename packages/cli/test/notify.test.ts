import childProcess, { ChildProcess } from "node:child_process"
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import type { ClusterStatus, SessionEvent } from "#api/types"
import { removeFolder } from "../../../test/helpers/folders.ts"
import { pretend } from "../../../test/helpers/portable.ts"
import { replaceIn } from "../../../test/io/machine/imitated.ts"
import { notifyWhenNeeded, saveNotifyCommand } from "../src/notify.ts"
import { SETTLED } from "./samples.ts"

const REVOKED = { stage: "relogin", cause: "invalid_grant" } as const
const APPEND = `require("fs").appendFileSync(process.argv[1], JSON.stringify(process.argv.slice(2)) + "\\n")`

function newProfile(): string {
  const profile = mkdtempSync(join(tmpdir(), "quorate-notify-"))
  onTestFinished(() => removeFolder(profile))
  return profile
}

/** Runs a background process that sees each of these statuses for ten seconds, and the last for a day. */
function watch(profile: string, ...changes: Partial<ClusterStatus>[]): string[] {
  const notes: string[] = []
  let status = SETTLED
  let listener: (event: SessionEvent) => void = () => {}
  const subscribe = (given: typeof listener) => ((listener = given), () => {})
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  const stop = notifyWhenNeeded({ status: () => status, subscribe }, profile, (text) =>
    notes.push(text),
  )
  for (const change of changes) {
    status = { ...SETTLED, ...change }
    listener({ type: "status", status })
    vi.advanceTimersByTime(10_000)
  }
  vi.advanceTimersByTime(86_400_000)
  stop()
  vi.useRealTimers()
  return notes
}

test("the program runs once for each occurrence, and no shell reads its arguments", async () => {
  const profile = newProfile()
  const log = join(profile, "calls")
  saveNotifyCommand(profile, process.execPath, ["--eval", APPEND, log, "$HOME; a b"])
  const outage = { stage: "connecting", cause: "ECONNREFUSED" } as const

  watch(profile, outage, REVOKED, { stage: "connecting", cause: "starting" }, REVOKED)
  watch(profile, REVOKED, { epoch: 8, stage: "relogin", cause: "logged_out" }, { epoch: 9 })
  watch(profile, { epoch: 9, stage: "relogin", cause: "stuck" })

  const calls = () =>
    existsSync(log) ? readFileSync(log, "utf8").trim().split("\n").toSorted() : []
  const title = "Log in again to restore the service"
  await expect
    .poll(() => calls().map((line) => JSON.parse(line) as unknown), { timeout: 20_000 })
    .toEqual([
      ["$HOME; a b", title, expect.stringContaining("may have refreshed")],
      ["$HOME; a b", title, "The server no longer accepts the login (invalid_grant). Log in."],
    ])
})

test("the same version in the profile's next cluster is another occurrence", async () => {
  const profile = newProfile()
  const log = join(profile, "calls")
  saveNotifyCommand(profile, process.execPath, ["--eval", APPEND, log])

  watch(profile, REVOKED)
  writeFileSync(join(profile, "clusters"), "1")
  watch(profile, REVOKED)

  const calls = () => readFileSync(log, "utf8").trim().split("\n")
  await expect.poll(calls, { timeout: 20_000 }).toHaveLength(2)
})

test("a program that fails is reported, and `off` ends the notifications", async () => {
  const profile = newProfile()
  saveNotifyCommand(profile, process.execPath, ["--eval", "process.exit(3)"])
  const notes = watch(profile, REVOKED)
  await expect
    .poll(() => notes, { timeout: 20_000 })
    .toEqual([expect.stringContaining("exit code 3")])

  expect(saveNotifyCommand(profile, "off", [])).toEqual([])
  expect(existsSync(join(profile, "notify"))).toBe(false)
})

test("a notification that has failed is sent at the next start", async () => {
  const profile = newProfile()
  saveNotifyCommand(profile, process.execPath, ["--eval", "process.exit(1)"])
  const notes = watch(profile, REVOKED)
  await expect.poll(() => notes, { timeout: 20_000 }).toHaveLength(1)
  const log = join(profile, "calls")
  saveNotifyCommand(profile, process.execPath, ["--eval", APPEND, log])

  watch(profile, REVOKED)

  await expect.poll(() => existsSync(log), { timeout: 20_000 }).toBe(true)
})

test.for([
  ["keeps failing", [[1], [1], [null, "SIGABRT"], [1], [1]], REVOKED, 5],
  ["works at the third attempt", [[1], [1], [0]], REVOKED, 3],
  ["is ended by the user", [[null, "SIGTERM"]], REVOKED, 1],
  ["fails, and the need ends", [[1]], {}, 1],
] as const)("the attempts in a day, if the program %s", ([, exits, later, attempts]) => {
  const profile = newProfile()
  saveNotifyCommand(profile, process.execPath, [])
  let starts = 0
  replaceIn(childProcess, {
    spawn() {
      const child = new ChildProcess()
      const [code, signal = null] = exits[starts++] ?? [1]
      setTimeout(() => child.emit("exit", code, signal), 100)
      return child
    },
  })

  watch(profile, REVOKED, later)

  expect(starts).toBe(attempts)
})

test("on Windows, only a program that starts without a shell is saved", () => {
  const profile = newProfile()
  const at = (name: string): string => join(profile, name)
  const scripts = ["tool", "tool.cmd", "toast.ps1"]
  for (const name of [...scripts, "msg", "msg.exe"]) writeFileSync(at(name), "", { mode: 0o755 })
  pretend("win32")

  for (const name of scripts)
    expect(() => saveNotifyCommand(profile, at(name), [])).toThrow("there is no .exe or .com")
  for (const name of ["msg", "msg.exe"])
    expect(saveNotifyCommand(profile, at(name), [])).toEqual([at("msg.exe")])
})

test.for(["notify-send --urgency=critical", "", "."])("%j is no program", (program) => {
  expect(() => saveNotifyCommand(newProfile(), program, [])).toThrow("program called")
})
