// @module-tag long

// The life of a bundled application on two computers, as docs/guides/ship-and-update.md tells it.
// Each server fails the test if it gets a refresh token twice, or a token or secret of the other.

import { execFileSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"

import { expect, test } from "vitest"

import type { ClusterStatus } from "../../../src/index.ts"
import { namedServer } from "../../session/features/login/app-updates.ts"
import { directory } from "../../session/profiles.ts"
import { bundledApplication, Computer } from "./computer.ts"

async function household() {
  const [bundle, witnessStorage] = [bundledApplication(), directory()]
  execFileSync("git", ["init", "--quiet", "--bare", witnessStorage])
  const cluster = { listen: ["127.0.0.1:0"], witnessStorage }
  const [a, b] = [await namedServer("a"), await namedServer("b")]
  return {
    a,
    b,
    desk: new Computer(bundle, { name: "desk", cluster }),
    laptop: new Computer(bundle, { name: "laptop", cluster }),
    v1: { ...a.provider, scope: "read" },
    v2: { ...a.provider, scope: "read write" },
    v3: { ...b.provider, scope: "read write", replaces: a.provider },
  }
}

type Household = Awaited<ReturnType<typeof household>>

const [AT_A, AT_B] = [/^refresh of-a-/, /^refresh of-b-/]

async function importLogins({ a, desk, laptop, v1 }: Household): Promise<void> {
  for (const computer of [desk, laptop]) {
    const file = join(computer.home, "credentials.json")
    writeFileSync(file, JSON.stringify({ ...a.mint(), scope: "read" }), { mode: 0o600 })
    await computer.start(v1)
    await computer.click("import", file, v1)
    expect(readFileSync(file, "utf8")).not.toContain("-rt")
    expect(await computer.click("refresh")).toMatch(AT_A)
    expect(await computer.click("status")).toMatchObject({ courier: "process" })
  }
}

async function pair({ desk, laptop, v1 }: Household): Promise<void> {
  const ticket = await desk.click<string>("invite")
  await expect(laptop.start(v1, ticket)).rejects.toMatchObject({ problem: "has_own_login" })
  await laptop.start(v1)
  await laptop.click("logout")
  await laptop.start(v1, ticket)
  expect(await desk.click("completed")).toMatchObject({ worksAlone: true })
  await desk.quit()
  expect(await laptop.click("refresh")).toMatch(AT_A)
  await laptop.quit()
}

async function addScope({ a, desk, laptop, v1, v2 }: Household): Promise<void> {
  await desk.start(v2)
  expect(await desk.click("ensureLogin")).toEqual([])
  expect(await desk.click("status")).toMatchObject({ missingScope: "write" })
  expect(await desk.click("login")).toEqual([{ origin: a.issuer, scope: "read write" }])
  await desk.quit()
  await laptop.start(v1)
  expect(await laptop.click("refresh")).toMatch(AT_A)
  await laptop.start(v2)
  expect(await laptop.click("status")).not.toHaveProperty("missingScope")
  await laptop.quit()
}

async function moveEndpoint({ b, desk, laptop, v2, v3 }: Household): Promise<void> {
  await desk.start(v3)
  expect(await desk.click("ensureLogin")).toMatchObject([{ origin: b.issuer }])
  await desk.quit()
  await laptop.start(v2)
  await expect(laptop.click("refresh")).rejects.toMatchObject({ code: "UPDATE_NEEDED" })
  await laptop.start(v3)
  expect(await laptop.click("ensureLogin")).toEqual([])
  expect(await laptop.click("refresh")).toMatch(AT_B)
  await laptop.quit()
}

async function rollBack({ desk, v2, v3 }: Household): Promise<void> {
  await desk.start(v2)
  await expect(desk.click("refresh")).rejects.toMatchObject({ code: "UPDATE_NEEDED" })
  await desk.start(v3)
  expect(await desk.click("ensureLogin")).toEqual([])
  expect(await desk.click("refresh")).toMatch(AT_B)
}

async function reinstall({ desk, laptop, v3 }: Household): Promise<void> {
  const { members } = await desk.click<ClusterStatus>("status")
  const advice = {
    code: "remove-replaced",
    members: [members.find(({ name }) => name === "laptop")?.id],
  }
  await rm(laptop.profile, { recursive: true, maxRetries: 5 })
  await laptop.start(v3, await desk.click<string>("invite"))
  expect(await desk.click("completed")).toMatchObject({ worksAlone: false, advice })
  expect(await laptop.click("advice")).toMatchObject(advice)
  await laptop.click("replace")
  await desk.quit()
  await laptop.start(v3)
  expect(await laptop.click("refresh")).toMatch(AT_B)
  expect(await laptop.click("advice")).toBeUndefined()
}

async function uninstall({ b, desk, laptop, v3 }: Household): Promise<void> {
  await laptop.click("uninstall")
  await laptop.quit()
  expect(b.revoked).toEqual([])
  await desk.start(v3)
  expect((await desk.click<ClusterStatus>("status")).stage).not.toBe("relogin")
  await desk.click("uninstall")
  await desk.quit()
}

test(
  "an application keeps its login and its devices from the import until it is uninstalled",
  { timeout: 300_000 },
  async () => {
    const home = await household()

    for (const step of [importLogins, pair, addScope, moveEndpoint, rollBack, reinstall, uninstall])
      await step(home)

    expect([home.a.revoked.length, home.b.revoked.length]).toEqual([0, 1])
    expect([home.desk.profile, home.laptop.profile].filter(existsSync)).toEqual([])
  },
)
