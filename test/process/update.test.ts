// @module-tag long

// The package is replaced, for example by `npm install`, while processes run from it. They can't
// load their lazy modules any more, but they start the new release's worker and committer.

import { spawn } from "node:child_process"
import { cpSync, existsSync, readdirSync, rmSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { pathToFileURL } from "node:url"

import { expect, onTestFinished, test } from "vitest"

import { ROOT } from "../../cluster/programs.ts"
import { QuorateError } from "../../src/index.ts"
import { profileDirectory } from "../../src/io/machine/profile.ts"
import { builtOnce } from "../helpers/built-once.ts"
import { directory, open } from "../session/profiles.ts"
import { invitedLaptop } from "./cli/devices.ts"
import { type Lab, lab } from "./cli/quorate.ts"
import { application } from "./packed.ts"
import { needsHistory, PREVIOUS, releasedPackage } from "./released-package.ts"

const todaysPackage = (): string =>
  join(builtOnce("application", application), "application/node_modules/quorate")

/** Replaces the lab's installation with a package, and returns the folder of its modules. */
function install(one: Lab, source: string): string {
  const [lib, modules] = [join(one.directory, "dist/lib"), join(one.directory, "node_modules")]
  rmSync(lib, { recursive: true, force: true })
  cpSync(join(source, "dist/lib"), lib, { recursive: true })
  cpSync(join(source, "package.json"), join(one.directory, "package.json"))
  if (!existsSync(modules)) symlinkSync(join(ROOT, "node_modules"), modules, "junction")
  one.command = [process.execPath, join(lib, "entry.cjs")]
  return lib
}

/** Leaves what a process of today finds after the next update: no file with its version. */
function updateAgain(lib: string): void {
  for (const name of readdirSync(lib)) if (/@|^chunk-/.test(name)) rmSync(join(lib, name))
}

/** Starts an application, which answers each line that `ask` sends with the outcome of that code. */
function applicationOn(lib: string, profile: string): (code: string) => Promise<unknown> {
  const source = `
    import { registerHooks } from "node:module"
    import { createInterface } from "node:readline"
    const warmUp = Promise.withResolvers()
    registerHooks({ load: (url, _, next) => (url.includes("warm-up") && warmUp.resolve(url), next(url)) })
    const warmedUp = async () => (await import(await warmUp.promise)).prepare()
    const { openSession } = await import(${JSON.stringify(pathToFileURL(join(lib, "index.js")))})
    const session = await openSession({ profile: ${JSON.stringify(profile)}, waitForMember: true })
    const refresh = async () => (await session.getToken({ mode: "force" })).generation
    for await (const line of createInterface(process.stdin))
      console.log(JSON.stringify(await (async () => eval(line))().catch(({ code }) => code)) ?? null)`
  const child = spawn(process.execPath, ["--input-type=module", "--eval", source], {
    stdio: ["pipe", "pipe", "inherit"],
  })
  onTestFinished(() => void child.kill("SIGKILL"))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return async (code) => {
    child.stdin.write(`${code}\n`)
    return JSON.parse(String((await lines.next()).value))
  }
}

test(`a primary process of ${PREVIOUS} refreshes after its update, and its kill loses no response`, async ({
  skip,
}) => {
  needsHistory({ skip })
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  install(one, releasedPackage(PREVIOUS).directory)
  await one.loggedInWith()
  const primary = one.start("run", "--json")
  await primary.prints(/"event":"started"/)

  install(one, todaysPackage())
  expect((await one.json("token", "--force")).value).toMatchObject({ generation: 2 })

  one.server.knobs.delayAfterCommitMs = Infinity
  const caller = one.start("token", "--force")
  await expect.poll(() => one.server.counters().posts).toBe(2)
  const { lockMarker } = profileDirectory(one.profile)
  expect(existsSync(lockMarker)).toBe(true)
  for (const running of [caller, primary]) {
    running.process.kill("SIGKILL")
    await running.ended
  }
  one.server.knobs.delayAfterCommitMs = 0

  // Only the committer runs now.
  await expect.poll(() => existsSync(lockMarker)).toBe(false)
  expect((await one.json("token")).value).toMatchObject({ generation: 3 })
  expect(one.server.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0 })
})

test("the successor of a paired device's primary process takes over after an update", async () => {
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  await one.loggedInWith("--listen", "127.0.0.1:0")
  await invitedLaptop(one)
  const lib = install(one, todaysPackage())
  const primary = one.start("run", "--json")
  await primary.prints(/"event":"started"/)
  const ask = applicationOn(lib, one.profile)
  await ask("warmedUp()")

  updateAgain(lib)
  primary.process.kill("SIGKILL")
  await primary.ended

  expect(await ask("refresh()")).toBe(2)
  expect(await ask("session.invite()")).toBe("RESTART_NEEDED")
})

test("a single device that can't load its network admits nobody, and still refreshes", async () => {
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  await one.loggedInWith("--listen", "127.0.0.1:0")
  const today = one.command
  const lib = install(one, todaysPackage())
  const ask = applicationOn(lib, one.profile)
  await ask("session.getToken()")

  updateAgain(lib)
  one.command = today
  const updated = await open({ profile: one.profile })
  expect((await one.run("invite")).stderr).toContain("primary process")
  const { ticket } = await updated.invite()

  await expect(open({ profile: directory(), ticket })).rejects.toThrow(QuorateError)
  expect(await ask("session.status().members.length")).toBe(1)
  expect(await ask("refresh()")).toBe(2)
})
