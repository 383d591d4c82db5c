// @module-tag long

/** Runs the programs for one and two computers as they are printed, with this test's server and repository. */

import { execFile, execFileSync } from "node:child_process"
import { once } from "node:events"
import { appendFileSync, symlinkSync, writeFileSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { delimiter, join } from "node:path"
import { createInterface } from "node:readline"
import { text as textOf } from "node:stream/consumers"
import { promisify } from "node:util"

import { expect, onTestFinished, test } from "vitest"

import { isThere } from "../external/programs.ts"
import { blocks, ROOT } from "../helpers/docs.ts"
import { directory, open, server } from "../session/profiles.ts"

/** Returns a directory with the program, and a function that runs it there until it exits. */
function device(program: string, variables: NodeJS.ProcessEnv = {}) {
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
    ...variables,
  }
  const run = (args: readonly string[] = [], TICKET = "") => {
    const options = { cwd: place, env: { ...env, TICKET } }
    const running = promisify(execFile)(process.execPath, ["app.mjs", ...args], options)
    onTestFinished(() => void running.child.kill("SIGKILL"))
    return running
  }
  return { place, profile: join(place, ".my-app/login"), run }
}

function programOf(
  page: string,
  word: string,
  as: { issuer: string; clientId: string },
  api = as.issuer,
): string {
  return (blocks("ts", [page]).find(({ text }) => text.includes(word))?.text ?? "")
    .replaceAll("https://login.example.com", as.issuer)
    .replaceAll("https://api.example.com", api)
    .replace('"my-app"', JSON.stringify(as.clientId))
}

function ticketOf(inviting: ReturnType<ReturnType<typeof device>["run"]>): Promise<string> {
  return new Promise<string>((resolve, reject) => {
    createInterface(inviting.child.stdout ?? process.stdin).on("line", (line) => {
      if (/^[A-Z\d]{40,}$/.test(line)) resolve(line)
    })
    inviting.then(({ stdout }) => reject(new Error(stdout)), reject)
  })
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
  const ticket = await ticketOf(inviting)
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

/** A vendor's API, and an `ssh` that reaches its repository only with a key that the API was given. */
async function vendor(userinfoEndpoint: string): Promise<{ origin: string; PATH: string }> {
  const [programs, repository] = [directory(), directory()]
  const keys = join(programs, "keys")
  execFileSync("git", ["init", "--quiet", "--bare", repository])
  const ssh = `#!/bin/sh
for word; do [ "$last" = -i ] && key=$word; last=$word; done
grep -qsFf "$key.pub" '${keys}' && exec sh -c "$last"
echo "Permission denied (publickey)." >&2; exit 255
`
  writeFileSync(join(programs, "ssh"), ssh, { mode: 0o700 })
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const headers = { authorization: request.headers.authorization ?? "" }
    const user = await fetch(userinfoEndpoint, { headers })
    await user.body?.cancel()
    if (user.ok && request.url === "/witness") appendFileSync(keys, await textOf(request))
    response.writeHead(user.status).end(`git@localhost:${repository}`)
  }
  const api = createServer((...call) => void respond(...call)).listen(0, "127.0.0.1")
  onTestFinished(() => void api.close())
  await once(api, "listening")
  const origin = `http://127.0.0.1:${(api.address() as AddressInfo).port}`
  return { origin, PATH: [programs, process.env["PATH"]].join(delimiter) }
}

test("the whole client logs in, links a computer with a witness, and signs out", async ({
  skip,
}) => {
  skip(!isThere("ssh-keygen"), "needs the Debian package openssh-client")
  const as = await server({ accessTokenTtlSeconds: 3_600 })
  const { origin, PATH } = await vendor(as.userinfoEndpoint)
  const program = programOf("docs/getting-started/whole-client.md", "signOut", as, origin)
  const [desk, laptop] = [device(program, { PATH }), device(program, { PATH })]
  const [prompted, silent] = [{ stdout: expect.stringMatching(/\n200\n$/) }, { stdout: "200\n" }]
  expect(await desk.run()).toMatchObject(prompted)

  const inviting = desk.run(["invite"])
  expect(await laptop.run(["join"], await ticketOf(inviting))).toMatchObject(silent)
  expect(await inviting).toMatchObject({ stdout: expect.stringMatching(/\nLinked\n200\n$/) })

  // The other computer is off, so a refresh needs the witness.
  const refreshing = program.replace(
    "await (command",
    'await session.getToken({ mode: "force" })\n$&',
  )
  const before = as.counters().refreshes
  writeFileSync(join(laptop.place, "app.mjs"), refreshing)
  expect(await laptop.run()).toMatchObject(silent)
  expect(as.counters().refreshes).toBe(before + 1)
  writeFileSync(join(laptop.place, "app.mjs"), program)

  await laptop.run(["sign-out"])
  expect(await desk.run()).toMatchObject(silent)
  expect(await laptop.run()).toMatchObject(prompted)
  await desk.run(["sign-out"])
  expect(await desk.run()).toMatchObject(prompted)
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0 })
})
