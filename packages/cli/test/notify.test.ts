import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import type { ClusterStatus, SessionEvent } from "#api/types"
import { removeFolder } from "../../../test/helpers/folders.ts"
import { notifyWhenNeeded, saveNotifyCommand } from "../src/notify.ts"
import { SETTLED } from "./samples.ts"

const REVOKED = { stage: "relogin", cause: "invalid_grant" } as const
const APPEND = `require("fs").appendFileSync(process.argv[1], JSON.stringify(process.argv.slice(2)) + "\\n")`

function newProfile(): string {
  const profile = mkdtempSync(join(tmpdir(), "quorate-notify-"))
  onTestFinished(() => removeFolder(profile))
  return profile
}

/** Runs a background process that sees each of these statuses for ten seconds. */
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

test.for(["notify-send --urgency=critical", "", "."])("%j is no program", (program) => {
  expect(() => saveNotifyCommand(newProfile(), program, [])).toThrow("there is no program")
})
