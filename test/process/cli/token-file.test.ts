// `quorate run --write-token` keeps a file for programs that can get a token in no other way.

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { dirname, join } from "node:path"

import { expect, test, vi } from "vitest"

import { lab } from "./quorate.ts"

test("`run --write-token` keeps the newest token in a file that only this user can read, until the logout", async () => {
  const one = await lab()
  const { access_token: first } = await one.loggedIn()
  const path = join(one.directory, "tool.json")
  const format = '{"token": "{access_token}", "type": "{token_type}"}'

  one.start("run", "--write-token", path, "--token-format", format)

  const holds = async (token: string): Promise<void> =>
    vi.waitFor(() =>
      expect(JSON.parse(readFileSync(path, "utf8"))).toEqual({ token, type: "Bearer" }),
    )
  await holds(first)
  expect(statSync(path).mode & 0o777).toBe(0o600)
  const { stdout } = await one.run("token", "--force")
  expect(stdout.trim()).not.toBe(first)
  await holds(stdout.trim())
  expect(readdirSync(dirname(path)).filter((name) => name.endsWith(".new"))).toEqual([])
  await one.run("logout")
  await vi.waitFor(() => expect(existsSync(path)).toBe(false))
})

test("a dead token leaves the file, and `quorate token` doesn't print it again", async () => {
  const one = await lab()
  const { access_token: token, refresh_token: refreshToken } = await one.loggedIn()
  const path = join(one.directory, "token")
  one.start("run", "--write-token", path)
  await vi.waitFor(() => expect(existsSync(path)).toBe(true))
  one.server.revokeFamily(refreshToken)

  const { code } = await one.run("token", `--rejected=${token}`)

  expect(code).not.toBe(0)
  expect(await one.run("token")).toMatchObject({ code, stdout: "" })
  await vi.waitFor(() => expect(existsSync(path)).toBe(false))
})

test("`run --write-token` removes the token of a login that ended while the command was not running", async () => {
  const one = await lab()
  const { access_token: token } = await one.loggedIn()
  const path = one.file("token", token)
  await one.run("logout", "--keep-grant")

  one.start("run", "--write-token", path)

  await vi.waitFor(() => expect(existsSync(path)).toBe(false))
})

test.each([
  [["--write-token", "x", "--token-format", "{token}"], "has an unknown {token}"],
  [["--write-token", "x", "--token-format", "json"], "has no {access_token}"],
  [["--write-token", "/"], "/ isn't a file"],
  [["--token-format", "header"], "--token-format needs --write-token FILE"],
])("`run %j` is rejected before anything starts", async (words, why) => {
  const one = await lab()

  const { code, stderr } = await one.run("run", ...words)

  expect(code).toBe(2)
  expect(stderr).toContain(why)
})
