// @module-tag long

/** Runs the programs for one and two computers as they are printed, with this test's server and repository. */

import { execFile, execFileSync } from "node:child_process"
import { symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { promisify } from "node:util"

import { expect, onTestFinished, test } from "vitest"

import { blocks, ROOT } from "../helpers/docs.ts"
import { directory, open, server } from "../session/profiles.ts"

/** Returns a directory with the program, and a function that runs it there until it exits. */
function device(program: string) {
  const place = directory()
  const [browser, person] = [join(place, "browser"), join(import.meta.dirname, "cli/browser.ts")]
  writeFileSync(join(place, "app.mjs"), program)
  symlinkSync(join(ROOT, "node_modules"), join(place, "node_modules"))
  writeFileSync(browser, `#!/bin/sh\nexec '${process.execPath}' '${person}' "$1"\n`, {
    mode: 0o700,
  })
  const env = {
    ...process.env,
    NODE_OPTIONS: "--conditions=quorate-source",
    HOME: place,
    BROWSER: browser,
    // There is no keychain.
    DBUS_SESSION_BUS_ADDRESS: "",
  }
  const run = (args: readonly string[] = [], TICKET = "") => {
    const options = { cwd: place, env: { ...env, TICKET } }
    const running = promisify(execFile)(process.execPath, ["app.mjs", ...args], options)
    onTestFinished(() => void running.child.kill("SIGKILL"))
    return running
  }
  return { profile: join(place, ".my-app/login"), run }
}

function programOf(page: string, word: string, as: { issuer: string; clientId: string }): string {
  return (blocks("ts", [page]).find(({ text }) => text.includes(word))?.text ?? "")
    .replaceAll(/https:\/\/(?:login|api)\.example\.com/g, as.issuer)
    .replace('"my-app"', JSON.stringify(as.clientId))
}

test("the README's program logs in once, and calls the API", async () => {
  const as = await server({ accessTokenTtlSeconds: 3_600 })
  const { run } = device(programOf("README.md", "openSession", as))

  expect(await run()).toMatchObject({ stdout: expect.stringMatching(/\n200\n$/) })
  expect(await run()).toEqual({ stdout: "200\n", stderr: "" })
})

test("the guide's program pairs two devices, and each then works while the other is off", async () => {
  const as = await server({ accessTokenTtlSeconds: 3_600 })
  const storage = join(directory(), "quorate.git")
  execFileSync("git", ["init", "--quiet", "--bare", storage])
  const program = programOf("docs/guides/embedding.md", "TICKET", as).replace(
    "git@example.com:me/quorate.git",
    storage,
  )
  const [first, second] = [device(program), device(program)]
  const failsWith = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) })
  await expect(second.run([], "typo")).rejects.toMatchObject(failsWith("this isn't a ticket"))
  expect(program.trim().split("\n").length).toBeLessThanOrEqual(22)

  const inviting = first.run(["invite"])
  const ticket = await new Promise<string>((resolve, reject) => {
    createInterface(inviting.child.stdout ?? process.stdin).on("line", (line) => {
      if (/^[A-Z\d]{40,}$/.test(line)) resolve(line)
    })
    inviting.then(({ stdout }) => reject(new Error(stdout)), reject)
  })
  expect(await second.run([], ticket)).toMatchObject({ stdout: "200\n" })
  expect(await inviting).toMatchObject({ stdout: expect.stringMatching(/Paired\n200\n$/) })

  expect(await second.run([], ticket)).toMatchObject({ stdout: "200\n" })
  for (const { profile, run } of [second, first]) {
    expect(await run()).toEqual({ stdout: "200\n", stderr: "" })
    const alone = await open({ profile })
    const before = await alone.getToken()
    const after = await alone.getToken({ rejected: before.accessToken })
    expect(after.generation).toBeGreaterThan(before.generation)
    await alone.close()
  }
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0 })

  await as.setOffline(true)
  await expect(first.run()).rejects.toMatchObject(failsWith("fetch failed"))
})
