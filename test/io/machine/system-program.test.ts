import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import { expect, onTestFinished, test } from "vitest"

import { tryOrNull } from "../../../src/core/base/errors.ts"
import { scriptUntilParentExits, spawnLineListener } from "../../../src/io/machine/system-tool.ts"
import { removeFolder } from "../../helpers/folders.ts"
import { isPosix } from "../../helpers/portable.ts"

test.runIf(isPosix).each([
  ["SIGINT", "its process group"],
  ["SIGQUIT", "its process group"],
  ["SIGTERM", "the shell"],
] as const)("a watcher leaves no process behind after %s to %s", async (signal, receiver) => {
  const script = scriptUntilParentExits("sh -c 'echo started; exec sleep 600'")
  const shell = spawn("sh", ["-c", script], { detached: true, stdio: ["pipe", "pipe", "ignore"] })
  const pid = Number(shell.pid)
  onTestFinished(() => void tryOrNull(() => process.kill(-pid, "SIGKILL")))
  await once(shell.stdout, "data")
  // The output ends when the last process that has it is gone.
  const ended = once(shell.stdout, "end")

  process.kill(receiver === "the shell" ? pid : -pid, signal)
  shell.stdin.on("error", () => {}).end()

  await expect(ended).resolves.toEqual([])
})

test.runIf(isPosix)("a watcher leaves no process behind if its parent ends at once", async () => {
  const script = scriptUntilParentExits("sh -c 'sleep 5 >/dev/null; echo survived'")

  // Not every start meets the moment between the job's fork and its exec.
  const outputs = Array.from({ length: 20 }, () =>
    text(spawn("sh", ["-c", script], { stdio: ["ignore", "pipe", "ignore"] }).stdout),
  )

  expect(await Promise.all(outputs)).not.toContain("survived\n")
})

test.runIf(isPosix)("a watcher's shell ends together with its command", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-watcher-"))
  onTestFinished(() => removeFolder(directory))
  const env = { MARK: join(directory, "ended") }
  const script = `${scriptUntilParentExits("true")}\nmkdir "$MARK"`

  const listener = spawnLineListener("sh", ["-c", script], { env, heard: () => {} })
  onTestFinished(() => listener.end())

  await expect.poll(() => existsSync(env.MARK)).toBe(true)
})
