// @module-tag long

// A storage witness must not depend on the login that it guards.

import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { shellWord } from "../../../src/io/witness-storage/git-remote.ts"
import { open } from "../../session/profiles.ts"
import { lab, type Lab } from "./quorate.ts"

const URL_OVER_SSH = "git@localhost:private.git"
const REFUSED = { code: 2, stderr: expect.stringMatching(/come from this login.*deploy key/s) }

async function loggedIn(): Promise<Lab> {
  const one = await lab()
  await one.loggedIn()
  execFileSync("git", ["init", "--quiet", "--bare", join(one.directory, "private.git")])
  // The service manager of the person who runs the test has another home.
  one.file("systemctl", "#!/bin/sh\nexit 1\n", 0o700)
  one.environment = { HOME: one.directory, PATH: `${one.directory}:${process.env["PATH"]}` }
  return one
}

function commandOf({ command, profile }: Lab): string {
  return [...command, "--profile", profile].map((word) => shellWord(word)).join(" ")
}

/** Returns the address of a host that denies every request. */
async function hostOverHttps(one: Lab): Promise<string> {
  const certificate = selfSigned()
  const server = createServer(certificate, (_, response) => {
    response.writeHead(401, { "www-authenticate": "Basic" }).end()
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  one.environment["GIT_SSL_CAINFO"] = one.file("authority.pem", certificate.cert)
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Instead of ssh, git starts a script that runs `first`, and then serves the repository. */
function hostOverSsh(one: Lab, first: string): void {
  const script = `#!/bin/sh\n${first} </dev/null >/dev/null\ncd ${one.directory}\nexec git shell -c "$2"\n`
  const path = one.file("connect", script, 0o700)
  one.file(".gitconfig", `[core]\nsshCommand = ${path}\n[ssh]\nvariant = simple\n`)
}

test("a credential helper of this login is refused, unless it is for another host", async () => {
  const one = await loggedIn()
  const host = await hostOverHttps(one)
  const helpFor = (name: string): string =>
    one.file(".gitconfig", `[credential]\nhelper = !${commandOf(one)} credential git ${name}\n`)

  helpFor(host)
  expect(await one.run("witness", `https://${host}/private.git`)).toMatchObject(REFUSED)

  helpFor("other.example")
  const { stderr } = await one.run("witness", `https://${host}/private.git`)
  expect(stderr).toMatch(/denies access.*credential\.helper/s)
  expect(stderr).not.toMatch(/SSH_AUTH_SOCK|bucket/)
})

test("this login's access token in the URL is refused", async () => {
  const one = await loggedIn()
  // A user name must not begin with a hyphen.
  const token = (await one.run("token")).stdout.trim().replaceAll("-", "%2D")
  expect(
    await one.run("witness", `https://${token}@${await hostOverHttps(one)}/private.git`),
  ).toMatchObject(REFUSED)
})

test("git may ask another login, and this one only for a URL that is saved", async () => {
  const [one, other] = [await loggedIn(), await loggedIn()]
  hostOverSsh(one, `${commandOf(one)} token`)
  expect(await one.run("witness", URL_OVER_SSH)).toMatchObject(REFUSED)

  hostOverSsh(one, `${commandOf(other)} token`)
  expect(await one.run("witness", URL_OVER_SSH)).toMatchObject({ code: 0 })

  hostOverSsh(one, `${commandOf(one)} token`)
  expect(await one.run("witness", URL_OVER_SSH)).toMatchObject({ code: 0 })
})

test("an application's new URL is refused too", async () => {
  const one = await loggedIn()
  hostOverSsh(one, `${commandOf(one)} token`)
  vi.stubEnv("HOME", one.directory)
  const cluster = { listen: ["127.0.0.1:0"], witnessStorage: URL_OVER_SSH }

  const session = await open({ profile: one.profile, cluster })

  await expect.poll(() => session.status().storageWitness).toBe("depends_on_login")
})
