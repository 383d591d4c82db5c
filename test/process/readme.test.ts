// @module-tag long

/** Runs the two programs of the README as they are printed, with this test's server. */

import { execFile } from "node:child_process"
import { symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { promisify } from "node:util"

import { expect, onTestFinished, test, vi } from "vitest"

import { stageTexts } from "../../src/index.ts"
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
  return { profile: join(place, "login"), run }
}

test("the README's programs exit, and survive a second run, an offline start and a device that is off", async () => {
  const as = await server({ accessTokenTtlSeconds: 3_600 })
  const [first, second] = blocks("ts", ["README.md"]).map(({ text }) =>
    device(
      text
        .replaceAll(/https:\/\/(?:login|api)\.example\.com/g, as.issuer)
        .replace("my-app", as.clientId),
    ),
  )
  if (first === undefined || second === undefined) throw new Error("the README has two programs")
  const hasToken = { stdout: expect.stringMatching(/^The token expires at \S+\n$/), stderr: "" }
  const { details } = stageTexts()

  const inviting = first.run(["--invite"])
  const ticket = await new Promise<string>((resolve, reject) => {
    createInterface(inviting.child.stdout ?? process.stdin).on("line", (line) => {
      if (/^[A-Z\d]{40,}$/.test(line)) resolve(line)
    })
    inviting.then(({ stdout }) => reject(new Error(stdout)), reject)
  })
  expect(await second.run([], ticket)).toEqual(hasToken)
  expect(await inviting).toEqual({ stdout: expect.stringMatching(/\n200\n$/), stderr: "" })

  // Each runs again while the other is off.
  expect(await second.run([], ticket)).toEqual(hasToken)
  expect(await first.run()).toEqual({ stdout: "200\n", stderr: "" })

  const expired = { ...(await as.mint()), expires_in: 0 }
  await as.setOffline(true)
  const offline = details.unreachable.replace("{code}", "ECONNREFUSED")
  expect(await first.run()).toEqual({ stdout: `${offline}\n`, stderr: "" })

  const [voter, other] = [
    await open({ profile: first.profile }),
    await open({ profile: second.profile }),
  ]
  await voter.login(expired)
  await vi.waitFor(() => expect(other.status().epoch).toBe(2))
  await other.close()
  await voter.close()
  expect(await second.run()).toEqual({ stdout: `${details.no_quorum}\n`, stderr: "" })
})
