// @module-tag long

/** Runs the programs for one and two computers as they are printed, with this test's server and repository. */

import { execFile, execFileSync } from "node:child_process"
import { once } from "node:events"
import { appendFileSync, symlinkSync, writeFileSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import { stripTypeScriptTypes } from "node:module"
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
  const run = (args: readonly string[] = [], TICKET = "", more: NodeJS.ProcessEnv = {}) => {
    const options = { cwd: place, env: { ...env, TICKET, ...more } }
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

test("the README's program logs in once, and brings that login to a second computer", async () => {
  const as = await server({ accessTokenTtlSeconds: 3_600 })
  const [repository, STORAGE] = [directory(), "git@example.com:me/quorate.git"]
  execFileSync("git", ["init", "--quiet", "--bare", repository])
  const program = programOf("README.md", "openSession", as)
  const [first, second] = [device(program), device(program)]
  for (const { place } of [first, second])
    writeFileSync(join(place, ".gitconfig"), `[url "${repository}"]\ninsteadOf = ${STORAGE}\n`)

  expect(await first.run()).toMatchObject({ stdout: expect.stringMatching(/\n200\n$/) })
  expect(await first.run()).toEqual({ stdout: "200\n", stderr: "" })

  const inviting = first.run(["invite"], "", { STORAGE })
  const ticket = await ticketOf(inviting)
  expect(ticket).toMatch(/^QUORATE2/)
  expect(await second.run([], ticket, { STORAGE })).toMatchObject({ stdout: "200\n" })
  await inviting

  for (const { profile, run } of [second, first]) {
    expect(await run()).toEqual({ stdout: "200\n", stderr: "" })
    const resting = await open({ profile })
    expect(resting.status().account).toEqual(expect.any(String))
    await resting.close()
  }
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0 })
})

test(
  "the guide's program pairs two devices, and each then works while the other is off",
  { tags: "full" },
  async () => {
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
  },
)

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

test(
  "a vendor's API gives each computer a deploy key for the witness",
  { tags: "full" },
  async ({ skip }) => {
    skip(!isThere("ssh-keygen"), "needs the Debian package openssh-client")
    const as = await server({ accessTokenTtlSeconds: 3_600 })
    const { origin, PATH } = await vendor(as.userinfoEndpoint)
    const recipe = programOf("docs/guides/vendors.md", "ssh-keygen", as, origin)
    const program = `${stripTypeScriptTypes(recipe)}
    import { openSession } from "quorate"
    const [command, home] = [process.argv[2], process.env.HOME]
    const session = await openSession({
      profile: home + "/.my-app/login",
      provider: ${JSON.stringify({ issuer: as.issuer, clientId: as.clientId })},
      origins: ["${origin}"],
      cluster: { witnessSshCommand: "ssh -i ~/key -o IdentitiesOnly=yes" },
      ticket: process.env.TICKET,
    })
    await session.ensureLogin({ progress: console.log })
    const invitation = command === "invite" ? await session.invite() : null
    if (invitation) console.log(invitation.ticket)
    if (command) await setUpWitness(session, home + "/key")
    else console.log((await session.getToken({ mode: "force" })).source)
    await invitation?.completed()
    await session.close()`
    const [desk, laptop] = [device(program, { PATH }), device(program, { PATH })]

    const inviting = desk.run(["invite"])
    await laptop.run(["join"], await ticketOf(inviting))
    await inviting

    // The other computer is off, so a refresh needs the witness.
    expect(await laptop.run()).toMatchObject({ stdout: "refresh\n" })
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0 })
  },
)

/** Starts a program with prompts. Returns a function that answers one, and returns the next screen. */
async function promptsOf({ run }: ReturnType<typeof device>) {
  const running = run()
  let screen = ""
  running.child.stdout?.on("data", (text: string) => (screen += text))
  const next = () => expect.poll(() => screen, { timeout: 90_000 }).toMatch(/> $/)
  await next()
  return async (answer: string): Promise<string> => {
    screen = ""
    running.child.stdin?.write(`${answer}\n`)
    await (answer === "Quit" ? running : next())
    return screen
  }
}

test("the whole client logs in, links, lists, removes and signs out, in 40 lines", async () => {
  const as = await server({ accessTokenTtlSeconds: 3_600 })
  const storage = join(directory(), "quorate.git")
  execFileSync("git", ["init", "--quiet", "--bare", storage])
  const program = programOf("docs/getting-started/whole-client.md", "signOut", as).replace(
    "git@example.com:me/quorate.git",
    storage,
  )
  expect(program.trim().split("\n").length).toBeLessThanOrEqual(40)
  const [desk, laptop] = [await promptsOf(device(program)), await promptsOf(device(program))]
  const link = async (): Promise<string> => {
    const [ticket = ""] = /^[A-Z\d]{40,}$/m.exec(await desk("Link")) ?? []
    await expect.poll(() => laptop("")).toContain("Join another device")
    await laptop("Join another device")
    return laptop(ticket)
  }

  await expect.poll(() => desk("")).toContain("Log in to begin")
  await desk("Log in")
  await link()
  await expect.poll(() => laptop("")).toMatch(/: Connected\n.*: This device\n(?!.*storage:)/)
  expect(await laptop("Call")).toMatch(/^200\n/)

  expect(await laptop("Sign out")).toMatch(/Signed out[^]*Join another device \| Log in/)
  await link()
  await expect.poll(() => desk("")).toMatch(/: Connected\n.*Remove/)
  const [remove = ""] = /Remove \S+/.exec(await desk("")) ?? []
  expect(await desk(remove)).toContain("gets no more tokens")
  expect(await desk("y")).not.toContain("Remove")
  await laptop("Quit")
  expect(await desk("Call")).toMatch(/^200\n/)
  expect(await desk("Sign out")).toContain("Signed out")
  await desk("Quit")
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0 })
})
