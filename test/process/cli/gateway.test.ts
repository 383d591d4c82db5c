// `quorate gateway` as users run it. The tests of what it serves are in packages/gateway/test.

import { existsSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { openSession } from "../../../src/index.ts"
import { lab, objectOf } from "./quorate.ts"

test("`quorate gateway` serves a profile until it is stopped, and prints its address and secret as JSON", async () => {
  const one = await lab()
  const minted = await one.loggedIn()
  const gateway = one.start("gateway", "--listen", "127.0.0.1:0", "--json")
  await gateway.prints(/"event":"status"/)
  const listening = objectOf((await gateway.prints(/^\{.*\}$/m))[0])
  const { stdout: secret } = await one.run("gateway", "secret")
  const authorization = `Bearer ${secret.trim()}`

  const response = await fetch(`${String(listening["url"])}/v1/token`, {
    headers: { authorization },
  })

  expect(listening).toMatchObject({ event: "listening", clients: join(one.profile, "gateway") })
  expect(await response.json()).toMatchObject({ access_token: minted.access_token })
  const file = join(one.profile, "gateway/default")
  expect(statSync(file).mode & 0o777).toBe(0o600)
  expect(readFileSync(file, "utf8")).toBe(secret.trim())
  // The gateway keeps running and admits whoever presents the ticket. So the command that prints
  // the ticket need not wait.
  expect(await one.run("invite")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^QUORATE/),
  })
  gateway.process.kill("SIGTERM")
  const { code, stderr, stdout } = await gateway.ended
  expect({ code, stderr }).toEqual({ code: 143, stderr: "" })
  expect(stdout).toMatch(/\{"event":"stopped","signal":"SIGTERM"\}\n$/)
  expect(stdout).not.toContain(minted.access_token)
  expect(stdout).not.toContain(secret.trim())
})

test(
  "a second `quorate gateway` reports that its port is in use, and can listen at a socket file beside the first",
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.loggedIn()
    const first = one.start("gateway", "--listen", "127.0.0.1:0")
    const [, place = ""] = await first.prints(/listening at http:\/\/(\S+)/)
    const socket = join(one.directory, "gateway.sock")

    const second = await one.run("gateway", "--listen", place)
    const third = one.start("gateway", "--listen", `unix:${socket}`)

    expect(second.code).toBe(2)
    expect(second.stderr).toBe(
      `quorate: cannot listen at ${place}: the address is in use\nhint: choose another address with --listen\n`,
    )
    await third.prints(/listening at unix:/)
    expect(statSync(socket).mode & 0o777).toBe(0o600)
    const secret = (await one.run("gateway", "secret")).stdout.trim()
    const client = await openSession({ cluster: { gateway: `unix:${socket}`, secret } })
    onTestFinished(() => client.close())
    expect(await client.getToken()).toMatchObject({ generation: 1 })
    first.process.kill("SIGKILL")
    await first.ended
    expect(await client.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
    await vi.waitFor(() => expect(client.status()).toMatchObject({ cause: null }))
    expect(one.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })

    third.process.kill("SIGINT")
    expect((await third.ended).code).toBe(130)
    expect(existsSync(socket)).toBe(false)
  },
)

test("`quorate gateway` reports a wrong option before it opens anything", async () => {
  const one = await lab()
  await one.setUp()
  const text = one.file("text.pem", "hello")
  const said = async (...args: readonly string[]): Promise<string> => {
    const { code, stderr } = await one.run("gateway", ...args)
    expect(code).toBe(2)
    return stderr.split("\n")[0] ?? ""
  }

  expect(await said("--listen", "here")).toBe(
    "quorate: --listen must be PORT, HOST:PORT or unix:PATH",
  )
  expect(await said("--listen", "0.0.0.0:0")).toContain("0.0.0.0 is not a loopback address")
  expect(await said("--tls-cert", text, "--tls-key", text)).toContain(
    `${text} holds no certificate (PEM)`,
  )
  expect(await said("--allow-origin", "https://app.example/")).toContain("must be an origin")
  expect(await said("secret", "../key")).toContain("a client name must have")
})

test(
  "`gateway secret --pair` needs a client name and a secure origin",
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.loggedIn()
    // `--pair` connects to the URL.
    const { port } = new URL(one.server.issuer)
    const pair = (...words: readonly string[]) => one.run("gateway", "secret", ...words)

    const { stdout } = await pair("phone", "--pair", `https://LocalHost:${port}/`)

    const secret = readFileSync(join(one.profile, "gateway/phone"), "utf8")
    expect(JSON.parse(stdout)).toEqual({ gateway: `https://localhost:${port}`, secret })
    for (const url of ["http://desk.example", "https://desk.example/quorate"])
      expect(await pair("phone", "--pair", url)).toMatchObject({ code: 2, stdout: "" })
    expect(await pair("--pair", "https://desk.example")).toMatchObject({ code: 2, stdout: "" })
  },
)
