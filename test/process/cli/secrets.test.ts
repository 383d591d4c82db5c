// @module-tag long

// No output shows a secret that the user gave. Each place that can hold one gets its own, and every
// command runs with them while things work and while they fail.

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test, vi } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { INITIALIZE } from "../../../packages/mcp/test/client.ts"
import { remoteServer } from "../../../packages/mcp/test/remote.ts"
import { visit } from "./person.ts"
import { commandsFor, type Given, plant, runAll, useStore } from "./planted-commands.ts"
import {
  allCommands,
  newReader,
  parrot,
  type Reader,
  secret,
  startParrot,
  withQuery,
} from "./planted.ts"
import { objectOf, type Running } from "./quorate.ts"

const portOf = (url: string): number => Number(new URL(url).port)
const isOfMcp = (name: string): boolean => name.startsWith("mcp")

async function logIn(reader: Reader, given: Given): Promise<void> {
  const login = ["login", "--import", given.logins[0], "--target", given.resource]
  for (const args of [["init", ...given.provider], login])
    expect(await reader.run(args)).toMatchObject({ code: 0 })
}

async function logInToMcp(reader: Reader, { mcpOptions, mcpUrl }: Given): Promise<void> {
  reader.logsIn = true
  // A client with a metadata URL has only one port for the browser's response, so it must be free.
  const login = ["mcp", "login", mcpUrl, String(await freePort()), ...mcpOptions]
  const { code, stderr } = await reader.run(login)
  expect(code, stderr).toBe(0)
  reader.logsIn = false
}

test("the table has every command", async () => {
  const given = await plant(await newReader(), "")

  expect(Object.keys(commandsFor(given)).toSorted()).toEqual([...allCommands().keys()].toSorted())
})

test.for(["works", "repeats requests in its errors", "is away"])(
  "no command prints a secret of a login whose server %s",
  async (state) => {
    const reader = await newReader()
    const isFailing = state !== "works"
    const given = { ...(await plant(reader, "")), isFailing }
    const { server } = reader.lab
    await logIn(reader, given)
    await server.setOffline(isFailing)
    if (state.startsWith("repeats")) await startParrot(portOf(server.issuer))

    const worked = await runAll(reader, given, (name) => (isOfMcp(name) ? null : []))

    expect(reader.leaks).toEqual([])
    const expected = ["status", "up", "adopt", ...(isFailing ? [] : ["token", "release"])]
    expect(worked).toEqual(expect.arrayContaining(expected))
  },
)

test.for(["works", "has ended"])(
  "no command prints a secret of an MCP login that %s",
  async (state) => {
    const [reader, remote] = [await newReader(), await remoteServer()]
    const given = await plant(reader, withQuery(remote.url, "mcp_url"))
    const account = ["--account", given.mcpUrl]
    await logInToMcp(reader, given)
    if (state !== "works") await reader.run(["logout", ...account])

    const worked = await runAll(reader, given, (name) => (isOfMcp(name) ? [] : account))

    expect(reader.leaks).toEqual([])
    expect(worked).toEqual(expect.arrayContaining(["status", "mcp", "mcp invite", "mcp logout"]))
  },
)

test("a hint with a hidden URL leads to the whole URL, and can't be used as it is", async () => {
  const [reader, remote] = [await newReader(), await remoteServer()]
  const given = await plant(reader, withQuery(remote.url, "mcp_url"))
  await logInToMcp(reader, given)
  const shown = `${remote.url}?...`

  const { stderr } = await reader.run(["leave", "--account", given.mcpUrl])

  expect(stderr).toContain(`quorate --account "${shown}" reset`)
  expect(stderr).toMatch(/copy the whole URL from .*`quorate mcp list --json`\n$/)
  expect(objectOf((await reader.run(["mcp", "list", "--json"])).stdout)).toMatchObject({
    servers: [{ url: given.mcpUrl }],
  })
  expect((await reader.run(["logins", "--json"])).stdout).toContain(`"name":"${given.mcpUrl}"`)
  for (const copied of [
    ["--account", shown, "status"],
    ["mcp", "login", shown],
    ["mcp", shown],
  ])
    expect(await reader.run(copied)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("whole URL"),
    })
})

/** The values of options and arguments that are URLs, or may contain one. */
const TAKES_URL = /<(?:url|uri|origin|target|header|json|name=value)\b|^--audience /

test("no argument or option repeats a URL's secrets, whether it accepts the URL or not", async () => {
  const [reader, remote] = [await newReader(), await remoteServer()]
  const given = { ...(await plant(reader, remote.url)), isFailing: true }
  await logIn(reader, given)
  const { host } = await startParrot()
  const urls = [
    withQuery(`http://${host}/a`, "query"),
    withQuery(`https://${secret("user")}@${host}/a`, "query"),
    `http://:${secret("password")}@${host}/a`,
    `http://me:${secret("before")}/${secret("after")}@${host}/a`,
  ]
  const table = commandsFor(given)

  for (const [name, command] of allCommands()) {
    const [[...args] = []] = table[name] ?? []
    const words = name.split(" ")
    const options = command.options.filter(({ flags }) => TAKES_URL.test(flags))
    for (const url of urls) {
      if (command.registeredArguments[0]?.name() === "url")
        await reader.run([...words, ...args.with(0, url)])
      for (const { flags, long = "" } of options) {
        await reader.run([...words, ...args, long, flags.includes("=") ? `a=${url}` : url])
      }
    }
  }
  const empty = ["--profile", join(reader.lab.directory, "empty")]
  for (const url of urls) {
    const file = reader.lab.file(
      "other.conf",
      `[files]\nclient_id = a\ntoken_url = ${url}\ntoken = {"refresh_token":"b"}\n`,
    )
    for (const args of [
      ["init", "--issuer", url],
      ["status", "--account", url],
      ["adopt", file],
      ["adopt", file, ...empty],
      ["credential", "git", url],
    ])
      await reader.run(args)
  }

  expect(reader.leaks).toEqual([])
})

test("the hints about an adopted program don't repeat the secrets of its URLs", async () => {
  const reader = await newReader()
  const given = await plant(reader, "")
  const { lab: one } = reader
  await logIn(reader, given)
  const gateway = one.start("gateway", "--listen", "127.0.0.1:0")
  const [, url = ""] = await gateway.prints(/listening at (\S+)/)
  const adopt = ["adopt", given.program, "--yes", "--gateway", withQuery(url, "gateway")]
  expect(await reader.run(adopt)).toMatchObject({ code: 0 })

  await reader.run(["logout"])
  const released = await reader.run(["release", given.program, "--yes"])
  const ended = await reader.runBoth(["token"])
  writeFileSync(given.program, readFileSync(given.program, "utf8").replace(/quorate-refresh-/, ""))
  const lost = [await reader.runBoth(["status"]), await reader.runBoth(["doctor"])]

  expect(reader.leaks).toEqual([])
  for (const { stderr, stdout } of [released, ended, ...lost])
    expect(stdout + stderr).toMatch(/token_url='\S+\?\.\.\.'.*copy the whole URL from/)
})

test("no command prints the password of a proxy, or the query of AWS's endpoint", async () => {
  const reader = await newReader()
  const given = await plant(reader, "")
  const { host, origin } = await startParrot()
  await logIn(reader, given)
  const proxied = ["--account", "proxied"]
  const server = "https://server.invalid"
  const proxy = `http://${secret("proxy_user")}:${secret("proxy_password")}@${host}`
  Object.assign(reader.environment, {
    AWS_ENDPOINT_URL_STS: withQuery(origin, "sts"),
    https_proxy: proxy,
    no_proxy: "",
  })

  for (const args of [
    ["credential", "aws", "arn:aws:iam::123456789012:role/reader"],
    ["init", "--issuer", server, "--client-id", "a", "--key", "file", ...proxied],
    ["service", "install", ...proxied],
    ["doctor", ...proxied],
    ["mcp", "login", server],
  ])
    await reader.runBoth(args)
  const { stderr } = await reader.runBoth(["login", ...proxied])

  expect(reader.leaks).toEqual([])
  expect(stderr).toMatch(/proxy/i)
})

// test/external/stored-secrets.test.ts has the real stores.
test("no command prints a secret of a store that fails", async () => {
  const reader = await newReader()
  const given = { ...(await plant(reader, "")), isFailing: true }
  const user = `${secret("store_user")}:${secret("store_password")}`
  const { host } = await startParrot()

  for (const url of [
    `mysql://${user}@${host}`,
    `postgres://${user}#${user}@${host}`,
    `redis://${user}%@${host}`,
    `redis://${user}@${host},${host}`,
    withQuery(`rediss://${host}`, "store_query"),
    `redis://${host}?db=${secret("store_database")}`,
  ]) {
    useStore(reader, url)
    await reader.runBoth(["token"])
  }
  useStore(reader, `http://${user}@${host}`)
  await runAll(reader, given, (name) => (isOfMcp(name) ? null : []))

  expect(reader.leaks).toEqual([])
})

/** Sends a request as an MCP client does, and returns the response. */
type Ask = (method: string, params: object) => Promise<string>

function overStdio(bridge: Running): Ask {
  let id = 0
  return async (method, params) => {
    id += 1
    bridge.process.stdin?.write(`${JSON.stringify({ jsonrpc: "2.0", id, method, params })}\n`)
    return (await bridge.prints(new RegExp(`.*"id":${id},.*\n`)))[0]
  }
}

async function overHttp(reader: Reader, bridge: Running): Promise<Ask> {
  const [, url = ""] = await bridge.prints(/^(http\S+) /m)
  const headers = {
    authorization: `Bearer ${(await reader.run(["mcp", "secret"])).stdout.trim()}`,
    "content-type": "application/json",
  }
  return async (method, params) => {
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params })
    const response = await fetch(url, { method: "POST", headers, body })
    return `${JSON.stringify([...response.headers])} ${await response.text()}`
  }
}

test.for(["stdio", "HTTP"])("an MCP client over %s gets no secret in an error", async (way) => {
  const [reader, remote] = [await newReader(), await remoteServer()]
  const given = await plant(reader, withQuery(remote.url, "mcp_url"))
  const { mcpOptions, mcpUrl } = given
  await logInToMcp(reader, given)
  const served = ["--http", "--listen", "127.0.0.1:0", ...mcpOptions.slice(0, 4)]
  const bridge = reader.lab.start("mcp", mcpUrl, ...(way === "stdio" ? mcpOptions : served))
  const ask = way === "stdio" ? overStdio(bridge) : await overHttp(reader, bridge)
  const call = async (): Promise<string> => {
    const response = await ask("tools/call", { name: "read" })
    reader.read("the response", response)
    return response
  }
  expect(await ask("initialize", INITIALIZE)).toContain('"result"')

  const answer = vi.spyOn(remote, "answer")
  for (const status of [400, 403, 404, 500]) {
    answer.mockImplementation(async (...exchange) => parrot(...exchange, status))
    expect(await call()).toContain("***")
  }
  answer.mockImplementation(async (_, response) => void response.destroy())
  expect(await call()).toContain("cannot be reached")
  answer.mockRestore()

  // The login ends, and the user declines the next one.
  await reader.run(["logout", "--account", mcpUrl])
  const [before, declined] = [reader.page, call()]
  await bridge.printsNote(/finish the login|log in at/)
  await expect.poll(() => reader.page).not.toBeOneOf([before, ""])
  await visit(reader.page, { answer: "deny" })
  expect(await declined).toMatch(/run: quorate mcp login .*copy the whole URL from/)
  bridge.process.kill("SIGTERM")
  reader.read("stderr", (await bridge.ended).stderr)

  expect(reader.leaks).toEqual([])
})
