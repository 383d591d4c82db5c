// `quorate refresh` works on the login file of another tool.

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { directory, server } from "../../session/profiles.ts"
import { runHere } from "./run-here.ts"

test("`quorate refresh` prints a valid token, and writes the new refresh token into the tool's file", async () => {
  const as = await server()
  const home = directory()
  const file = join(home, "credentials.json")
  const old = await as.mint()
  writeFileSync(file, JSON.stringify({ ...old, expires_at: 1 }), { mode: 0o600 })
  const argv = ["refresh", file, "--issuer", as.issuer, "--client-id", as.clientId]

  const plain = await runHere(argv, { HOME: home }, "").ended
  const json = await runHere([...argv, "--json"], { HOME: home }, "").ended
  const saved = JSON.parse(readFileSync(file, "utf8")) as Record<string, unknown>

  expect(plain).toMatchObject({ code: 0, stdout: `${String(saved["access_token"])}\n` })
  expect(JSON.parse(json.stdout)).toMatchObject({ access_token: saved["access_token"] })
  expect(json.stdout).not.toContain(String(saved["refresh_token"]))
  expect(saved["refresh_token"]).not.toBe(old.refresh_token)
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test("`quorate refresh` finds tokens deeper in the file with --at, and its hint names that option", async () => {
  const as = await server()
  const home = directory()
  const file = join(home, "config.json")
  const tokens = { ...(await as.mint()), expires_at: 1 }
  writeFileSync(file, JSON.stringify({ theme: "dark", accounts: [tokens] }), { mode: 0o600 })
  const argv = ["refresh", file, "--issuer", as.issuer, "--client-id", as.clientId]

  expect(await runHere(argv, { HOME: home }, "").ended).toMatchObject({
    code: 3,
    stderr: expect.stringContaining("--at /accounts/0"),
  })
  expect(await runHere([...argv, "--at", "/accounts/0"], { HOME: home }, "").ended).toMatchObject({
    code: 0,
  })
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test("`quorate refresh --rejected` reads its text as `quorate token` does", async () => {
  const as = await server()
  const home = directory()
  const file = join(home, "credentials.json")
  const old = await as.mint()
  writeFileSync(file, JSON.stringify({ ...old, expires_at: 4e9 }), { mode: 0o600 })
  const argv = ["refresh", file, "--issuer", as.issuer, "--client-id", as.clientId]
  const reject = (text: string) => runHere([...argv, "--rejected", text], { HOME: home }, "").ended

  expect((await reject(`TOKEN=${old.access_token}`)).stderr).toContain("Pass only the token")
  expect((await reject(`"${old.access_token}"`)).stdout).not.toContain(old.access_token)
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test("`quorate refresh` without a server's address is a usage error", async () => {
  const { code, stderr } = await runHere(["refresh", "x.json", "--client-id", "app"], {}, "").ended

  expect(code).toBe(2)
  expect(stderr).toContain("--issuer or --token-endpoint is required")
})

test("`quorate refresh` takes a file's own names from --field", async () => {
  const as = await server()
  const home = directory()
  const file = join(home, "config.json")
  const { refresh_token } = await as.mint()
  writeFileSync(file, JSON.stringify({ key: "old", renewal: refresh_token, until: 1 }))
  const names = ["access_token=key", "refresh_token=renewal", "expires_at=until"]
  const argv = ["refresh", file, "--issuer", as.issuer, "--client-id", as.clientId]

  const flags = names.flatMap((name) => ["--field", name])
  const { stdout } = await runHere([...argv, ...flags], { HOME: home }, "").ended

  expect(JSON.parse(readFileSync(file, "utf8"))).toMatchObject({ key: stdout.trim() })
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})
