// The helpers that keep tests apart.

import { execFile, spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { existsSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, onTestFinished, test } from "vitest"

import { builtOnce } from "../helpers/built-once.ts"
import { removeFolder } from "../helpers/folders.ts"
import { testDirectory } from "../io/storage/directory.ts"
import { moduleUrl } from "../process/children.ts"

/** Starts a detached process that has a file open in the folder, which its command doesn't name. */
async function userOf(folder: string, env = process.env) {
  const source = `fs.openSync("file", "w"); console.log(); setInterval(() => {}, 1000)`
  const child = spawn(process.execPath, ["-e", source], { cwd: folder, env, detached: true })
  const ended = once(child, "exit")
  onTestFinished(async () => {
    child.kill("SIGKILL")
    await ended
  })
  await once(child.stdout, "data")
  return { child, ended }
}

test.runIf(process.platform === "linux")(
  "removing a folder first ends the run's processes that use it, and no others",
  async () => {
    const folder = testDirectory()
    const [user, ...others] = await Promise.all([
      userOf(folder),
      userOf(testDirectory()),
      userOf(folder, {}),
    ])

    await removeFolder(folder)

    expect(existsSync(folder)).toBe(false)
    expect(await user.ended).toEqual([null, "SIGKILL"])
    for (const { child, ended } of others) {
      child.kill("SIGTERM")
      expect(await ended).toEqual([null, "SIGTERM"])
    }
  },
)

test("processes that need the same thing at the same time build it once", async () => {
  const source = `
    import { builtOnce } from ${moduleUrl("test/helpers/built-once.ts")}
    const directory = builtOnce("${randomUUID()}", (empty) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
      fs.writeFileSync(empty + "/builder", String(process.pid))
    })
    console.log(fs.readFileSync(directory + "/builder", "utf8"))`
  const run = () => promisify(execFile)(process.execPath, ["--input-type=module", "-e", source])

  const printed = await Promise.all([run(), run(), run()])

  expect(new Set(printed.map(({ stdout }) => stdout)).size).toBe(1)
})

test("a build that has failed starts again in an empty directory", () => {
  const name = randomUUID()
  const failing = (directory: string): void => {
    writeFileSync(join(directory, "half"), "")
    throw new Error("failed")
  }

  expect(() => builtOnce(name, failing)).toThrow("failed")
  const directory = builtOnce(name, (empty) => writeFileSync(join(empty, "whole"), ""))

  expect(readdirSync(directory)).toEqual(["whole"])
})
