import { join } from "node:path"

import { expect, test } from "vitest"

import { LoginFolder } from "../../../packages/mcp/src/login-folder.ts"
import { saveAccessOnlyLogin } from "../../../packages/mcp/src/short-login.ts"
import { stateIn } from "../../helpers/portable.ts"
import { lab } from "./quorate.ts"

const AT_SERVER = {
  url: "https://mcp.example/mcp",
  account: null,
  profile: "1",
  clientId: "quorate-public",
  clientEndsAt: null,
  scopes: [],
}

test("every command accepts the name of a second login, and `logins` lists all logins with their state", async () => {
  const one = await lab()
  one.environment = stateIn(one.directory).environment
  await one.loggedIn()
  const response = one.file("response.json", JSON.stringify(await one.server.mint()))
  const remote = new LoginFolder(join(stateIn(one.directory).folder, "quorate-mcp/mcp.example-0"))

  const made = await one.init("--account", "work")
  await one.run("login", "--import", response, "--account", "work")
  await one.init("--profile", remote.profile("1"))
  remote.writeRecord({ ...AT_SERVER, issuer: one.server.issuer })
  const { stdout } = await one.run("logins")
  const [first, second] = [await one.run("token"), await one.run("token", "--account", "work")]
  const atServer = await one.json("status", "--account", AT_SERVER.url)

  expect(stdout.replaceAll(/ +/g, " ").split("\n")).toEqual([
    "LOGIN WHOSE STATE",
    expect.stringMatching(/^default .+ Ready$/),
    expect.stringMatching(/^work .+ Ready$/),
    expect.stringMatching(/^https:\/\/mcp\.example\/mcp .+ Log in to begin$/),
    "",
  ])
  expect(made.stdout + made.stderr).toContain("quorate --account work login\n")
  expect([first.code, second.code]).toEqual([0, 0])
  expect(first.stdout).not.toBe(second.stdout)
  expect(atServer.value).toMatchObject({ stage: "relogin" })
  expect(await one.run("token", "--account", "../p")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--account must be a short name"),
  })
})

test("messages about an MCP server's login name the command that renews it", async () => {
  const one = await lab()
  one.environment = stateIn(one.directory).environment
  const remote = new LoginFolder(join(stateIn(one.directory).folder, "quorate-mcp/mcp.example-0"))
  await one.init("--profile", remote.profile("1"))
  remote.writeRecord({ ...AT_SERVER, account: "work", issuer: one.server.issuer })
  const named = ["--account", `${AT_SERVER.url} work`] as const
  const asked = [
    ["status", ...named],
    ["token", ...named],
    ["login", ...named],
    ["mcp", "status", AT_SERVER.url, "--account", "work"],
  ]

  for (const words of asked) {
    const { stderr, stdout } = await one.run(...words)
    expect(stdout + stderr).toContain(`quorate mcp login ${AT_SERVER.url} --account work`)
  }
})

test("`logins` shows a login for an MCP server without refresh tokens as ready while its token is valid", async () => {
  const one = await lab()
  one.environment = stateIn(one.directory).environment
  const remote = new LoginFolder(join(stateIn(one.directory).folder, "quorate-mcp/mcp.example-0"))
  await one.init("--profile", remote.profile("1"))
  remote.writeRecord({ ...AT_SERVER, issuer: one.server.issuer })
  const token = {
    accessToken: "at",
    tokenType: "Bearer",
    scope: null,
    subject: null,
    refreshExpiresInSeconds: null,
  }

  await saveAccessOnlyLogin(remote, "1", { ...token, expiresInSeconds: 300 })
  const living = await one.run("logins")
  await saveAccessOnlyLogin(remote, "1", { ...token, expiresInSeconds: 0 })
  const ended = await one.run("logins")

  expect(living.stdout).toMatch(/^https:\/\/mcp\.example\/mcp .+ Ready$/m)
  expect(ended.stdout).toMatch(/^https:\/\/mcp\.example\/mcp .+ Log in to begin$/m)
})

test("if no login has the given name, the error says how to list the logins", async () => {
  const one = await lab()
  one.environment = stateIn(one.directory).environment

  expect(await one.run("status", "--account", "wrk")).toMatchObject({
    code: 3,
    stderr:
      "quorate: no login is named wrk\nhint: `quorate logins` lists your logins; `quorate --account wrk up` creates this one\n",
  })
})

test("`invite --ssh` refuses an MCP server's login, and names the command that shares it", async () => {
  const one = await lab()
  one.environment = { ...stateIn(one.directory).environment, PATH: one.directory }
  const remote = new LoginFolder(join(stateIn(one.directory).folder, "quorate-mcp/mcp.example-0"))
  await one.init("--profile", remote.profile("1"))
  remote.writeRecord({ ...AT_SERVER, issuer: one.server.issuer })

  const { code, stderr } = await one.run("invite", "--ssh", "nas", "--account", AT_SERVER.url)

  expect([code, stderr]).toEqual([2, expect.stringContaining(`mcp invite ${AT_SERVER.url}\n`)])
})
