// Profiles in states that the release's one sample profile lacks. Each is opened, and its login is
// refreshed. An unused login is refreshed by itself, so no test relies on the number of refreshes.

import { execFileSync } from "node:child_process"
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

import { expect, test } from "vitest"

import { finishInterruptedMoves } from "../../packages/gateway/src/adopted.ts"
import { remotesIn } from "../../packages/gateway/src/program-file.ts"
import { gatewayOf } from "../../packages/gateway/test/gateways.ts"
import type { Session, Token } from "../../src/index.ts"
import { open } from "../session/profiles.ts"
import { frozenServer, thawed } from "./cases.ts"

const FORCE = { mode: "force", timeoutMs: 120_000 } as const

const openIn = (folder: string, name: string): Promise<Session> =>
  open({ profile: join(folder, name) })

/** The server has got each refresh token once, from `first` on, and has issued this token. */
function expectChain(received: readonly string[], first: number, { accessToken }: Token): void {
  expect(received).toEqual(received.map((_, at) => `refresh-${first + at}`))
  expect(received.map((_, at) => `access-${first + at + 1}`)).toContain(accessToken)
}

test("a profile whose log is at level 1", async () => {
  const received = await frozenServer()
  const desk = await openIn(thawed("0.14.2", "level-1"), "desk")

  expectChain(received, 2, await desk.getToken(FORCE))
  expect(desk.status().hardened).toBeUndefined()
})

test("two paired profiles", async () => {
  const received = await frozenServer()
  const folder = thawed("0.14.2", "paired")
  const [desk, laptop] = [await openIn(folder, "desk"), await openIn(folder, "laptop")]

  expectChain(received, 3, await laptop.getToken(FORCE))
  expectChain(received, 3, await desk.getToken(FORCE))
  expect(desk.status().members).toMatchObject([{ name: "desk" }, { name: "laptop" }])
})

test.for([
  ["0.14.2", "logged-out"],
  ["0.8.0", "logout-blobs"],
] as const)(
  "a logout that the other device hasn't heard of (%s, %s) holds, and ends no later login",
  async ([version, name]) => {
    const received = await frozenServer()
    const folder = thawed(version, name)
    // The second start reads what the first one has written.
    await (await openIn(folder, "laptop")).close()
    const laptop = await openIn(folder, "laptop")
    await expect(laptop.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })

    const desk = await openIn(folder, "desk")
    await expect.poll(() => desk.status().cause).toBe("logged_out")
    await laptop.login({ tokens: { access_token: "access-50", refresh_token: "refresh-50" } })

    await laptop.close()

    const token = await (await openIn(folder, "laptop")).getToken(FORCE)
    // The desk may have refreshed before it heard of the logout.
    const ofNewLogin = received.filter((one) => one !== "refresh-2")
    expectChain(ofNewLogin, 50, token)
  },
)

test("two profiles that take turns through a storage witness", async () => {
  const received = await frozenServer()
  const folder = thawed("0.14.2", "storage-witness")
  const repository = join(folder, "witness.git")
  execFileSync("git", ["clone", "--quiet", "--mirror", join(folder, "witness.bundle"), repository])
  const url = JSON.stringify(repository)
  const settings = `[url ${url}]\ninsteadOf = ssh://git@storage.invalid/witness.git\n`
  writeFileSync(join(homedir(), ".gitconfig"), settings)

  // Only the storage can tell the laptop of the desk's last refresh.
  for (const name of ["laptop", "desk"]) {
    const session = await openIn(folder, name)
    await expect.poll(() => session.status().storageWitness).toBe("ok")
    // The first call may be answered with the other device's newer token.
    await session.getToken(FORCE)
    expectChain(received, 3, await session.getToken(FORCE))
    await session.close()
  }
})

test("a standby login in its first format", async () => {
  const received = await frozenServer()
  const laptop = await openIn(thawed("0.6.0", "standby"), "laptop")
  await laptop.getToken(FORCE)

  expectChain(received, 200, await laptop.getToken(FORCE))
  expect(laptop.status().standby).toBe("active")
})

test("the keys of shared-key placeholders in a token pair", async () => {
  const received = await frozenServer()
  const folder = thawed("0.4.0", "shared-keys")
  // The laptop then has the keys only from the log.
  const clients = join(folder, "laptop/gateway")
  rmSync(clients, { recursive: true })
  await openIn(folder, "desk")
  const laptop = await openIn(folder, "laptop")
  const gateway = await gatewayOf(laptop, { clients })
  const [remote] = remotesIn(readFileSync(join(folder, "rclone.conf"), "utf8"))
  const form = { grant_type: "refresh_token", client_id: "frozen" }
  const body = new URLSearchParams({ ...form, refresh_token: remote!.refreshToken })
  const ask = async () =>
    (await fetch(`${gateway.url}/oauth/token`, { method: "POST", body })).status

  await expect.poll(ask).toBe(200)
  await laptop.getToken(FORCE)
  expectChain(received, 4, await laptop.getToken(FORCE))
  expect(await ask()).toBe(200)
})

test("the clear-text record of a login that was being adopted", async () => {
  const received = await frozenServer()
  const folder = thawed("0.3.0", "clear-text-move")
  const record = join(folder, "desk/gateway/.moving")
  const move = JSON.parse(readFileSync(record, "utf8")) as object
  writeFileSync(record, JSON.stringify({ ...move, file: join(folder, "rclone.conf") }))
  const desk = await openIn(folder, "desk")

  await finishInterruptedMoves(join(folder, "desk/gateway"), desk)

  expectChain(received, 1, await desk.getToken(FORCE))
  expect(existsSync(record)).toBe(false)
})
