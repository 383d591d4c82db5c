import { once } from "node:events"
import { utimesSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test } from "vitest"

import { stateIn } from "../../helpers/portable.ts"
import { visit } from "./person.ts"
import { type Lab, lab, objectOf, type Output } from "./quorate.ts"

/** The machine has no display. */
const HEADLESS = { DISPLAY: "", WAYLAND_DISPLAY: "" }

async function headless(...args: Parameters<typeof lab>): Promise<Lab> {
  const one = await lab(...args)
  one.environment = HEADLESS
  await one.setUp()
  return one
}

const browserUrl = (running: Output): Promise<string> => running.printsNote(/log in at (\S+)\n/)

test("`login --browser` gets a token that can be refreshed", async () => {
  const one = await headless()
  const login = one.start("login", "--browser", "--json")

  const page = await visit(await browserUrl(login))
  const { code, stdout } = await login.ended

  expect(page).toMatchObject({
    status: 200,
    text: expect.stringContaining("You are logged in"),
  })
  expect(page.headers.get("content-type")).toBe("text/html; charset=utf-8")
  expect(page.headers.get("cache-control")).toBe("no-store")
  expect({ code, value: objectOf(stdout) }).toMatchObject({
    code: 0,
    value: { epoch: 1, generation: 1, notes: [] },
  })
  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(one.server.counters()).toMatchObject({ posts: 1, refreshes: 1, tokensSentTwice: 0 })
  const words = one.allOutput().match(/[A-Za-z0-9_-]{16,}/g) ?? []
  expect(words.filter((word) => one.server.numberOf(word) !== undefined)).toEqual([])
  // After one response, nothing listens at this address.
  await expect(fetch(page.url)).rejects.toThrow("fetch failed")
})

test("`login --browser` uses PKCE, a new state and nonce, and a redirect to the loopback address", async () => {
  const one = await headless()
  const first = new URL(await browserUrl(one.start("login", "--browser")))
  const second = new URL(await browserUrl(one.start("login", "--browser")))

  const asked = Object.fromEntries(first.searchParams)
  expect(asked).toMatchObject({
    response_type: "code",
    client_id: "quorate-public",
    code_challenge_method: "S256",
    code_challenge: expect.stringMatching(/^[\w-]{43}$/),
    state: expect.stringMatching(/^[\w-]{43}$/),
    redirect_uri: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+\/callback$/),
    nonce: expect.stringMatching(/^[\w-]{43}$/),
    scope: "openid offline_access",
    prompt: "consent",
  })
  for (const name of ["state", "nonce", "code_challenge"]) {
    expect(second.searchParams.get(name)).not.toBe(asked[name])
  }
})

test("`login --browser` ignores a response with another state, method, path or host", async () => {
  const one = await headless()
  const login = one.startHere("", "login", "--browser")
  const url = await browserUrl(login)
  const asked = new URL(url).searchParams
  const redirect = asked.get("redirect_uri") ?? ""
  const state = asked.get("state") ?? ""

  const forged = [
    await fetch(`${redirect}?code=x&state=another`),
    await fetch(`${redirect}?code=x`),
    await fetch(`${redirect}?code=x&state=${state}`, { method: "POST" }),
    await fetch(`${redirect}/more?code=x&state=${state}`),
    await fetch(`${redirect.replace("127.0.0.1", "localhost")}?code=x&state=${state}`),
  ]
  const page = await visit(url)

  expect(forged.map(({ status }) => status)).toEqual([404, 404, 404, 404, 404])
  expect(page.status).toBe(200)
  expect(await login.ended).toMatchObject({ code: 0 })
})

test("`login --browser` fails when another issuer answers, and sends no code", async () => {
  const one = await headless()
  const login = one.startHere("", "login", "--browser", "--json")
  const asked = new URL(await browserUrl(login)).searchParams
  const query = new URLSearchParams({
    code: "x",
    state: asked.get("state") ?? "",
    iss: "https://evil.example",
  })

  await fetch(`${asked.get("redirect_uri")}?${query.toString()}`)

  const { code, stdout } = await login.ended
  expect(code).toBe(6)
  expect(objectOf(stdout)).toMatchObject({
    error: { code: "LOGIN_FAILED", hint: expect.stringMatching(/names "https:..evil.example"/) },
  })
})

test("`login --browser` reports that the user has declined, and changes nothing", async () => {
  const one = await headless()
  const login = one.startHere("", "login", "--browser", "--json")

  await visit(await browserUrl(login), { answer: "deny" })

  const { code, stdout } = await login.ended
  expect(code).toBe(6)
  expect(objectOf(stdout)).toMatchObject({ error: { code: "DECLINED" } })
  expect(await one.run("token")).toMatchObject({ code: 3 })
})

test("`login --browser` ends at SIGINT while it waits", async () => {
  const one = await headless()
  const login = one.start("login", "--browser")
  await browserUrl(login)

  login.process.kill("SIGINT")

  expect(await login.ended).toMatchObject({ code: 130 })
})

test("`login` uses a device code by default if there is no display", { tags: "long" }, async () => {
  const one = await headless()
  const login = one.startHere("", "login", "--json")
  const url = await login.printsNote(/open (\S+) on any device/)
  const code = await login.printsNote(/enter the code (\S+)\n/)

  const page = await visit(url, { user_code: code })
  const ended = await login.ended

  expect(page.text).toContain("signed in")
  expect(ended.code).toBe(0)
  expect(objectOf(ended.stdout)).toMatchObject({ epoch: 1, generation: 1 })
  expect(ended.stderr).toContain(`or open ${url}?user_code=`)
  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
})

test("`login --device` reports that the user has declined", { tags: "long" }, async () => {
  const one = await headless()
  const login = one.startHere("", "login", "--device", "--json")

  const page = await visit(await login.printsNote(/or open (\S+)\n/), { answer: "deny" })

  expect(page.text).toContain("not signed in")
  const { code, stdout } = await login.ended
  expect(code).toBe(6)
  expect(objectOf(stdout)).toMatchObject({ error: { code: "DECLINED" } })
})

test(
  "a client with a secret can log in with a browser and with a device code",
  { tags: "long" },
  async () => {
    const one = await lab()
    one.environment = HEADLESS
    const { clientId, clientSecret } = one.server.clients.basic
    const secret = one.file("secret", clientSecret ?? "")
    const args = ["--client-id", clientId, "--client-secret-file", secret]
    await one.run("init", "--issuer", one.server.issuer, ...args)
    const browser = one.startHere("", "login", "--browser")
    await visit(await browserUrl(browser))
    expect(await browser.ended).toMatchObject({ code: 0 })

    const device = one.startHere("", "login", "--device")
    await visit(await device.printsNote(/or open (\S+)\n/))

    expect(await device.ended).toMatchObject({ code: 0 })
    expect((await one.json("status")).value).toMatchObject({ epoch: 2, generation: 1 })
    expect(one.allOutput()).not.toContain(clientSecret)

    expect(await one.json("logout")).toMatchObject({ value: { logged_out: true, revoked: true } })
  },
)

test("`logout` leaves an imported login at the server unless --revoke is given, and says so", async () => {
  const one = await lab()
  await one.loggedIn()
  const kept = await one.run("logout")
  const tokens = JSON.stringify(await one.server.mint())
  await one.runWithInput(tokens, "login", "--import", "-")

  const ended = await one.run("logout", "--revoke")

  expect(kept.stderr).toMatch(/still accepts the login, because it was imported/)
  expect(ended.stderr).toMatch(/the server has revoked the login/)
  const { refresh_token: token } = JSON.parse(tokens) as { refresh_token: string }
  expect(one.server.isAlive(token)).toBe(false)
})

test("`login` suggests --import if the server supports neither a browser login nor device codes", async () => {
  const bare = createServer((request, response) => {
    response.setHeader("content-type", "application/json")
    const issuer = `http://${request.headers.host ?? ""}`
    response.end(JSON.stringify({ issuer, token_endpoint: `${issuer}/token` }))
  }).listen(0, "127.0.0.1")
  await once(bare, "listening")
  onTestFinished(() => void bare.close())
  const origin = `http://127.0.0.1:${(bare.address() as AddressInfo).port}`
  const one = await lab()
  one.environment = HEADLESS
  await one.run("init", "--issuer", origin, "--client-id", "app")
  const two = await lab()
  await two.run("init", "--token-endpoint", `${origin}/token`, "--client-id", "app")

  const nothing = await one.run("login")
  const device = await one.run("login", "--device")
  const browser = await one.run("login", "--browser")
  const endpoint = await two.run("login", "--browser")

  expect(nothing).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/no display.*\nhint: .*--import/),
  })
  expect(device).toMatchObject({
    code: 6,
    stderr: expect.stringMatching(/no device authorization endpoint/),
  })
  expect(browser).toMatchObject({
    code: 6,
    stderr: expect.stringMatching(/no authorization endpoint/),
  })
  expect(endpoint).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/no issuer\nhint: .*--import/),
  })
})

test("`login --device` exits with 4 when the server cannot be reached", async () => {
  const one = await headless()
  await one.server.setOffline(true)

  const ran = await one.json("login", "--device")

  expect(ran).toMatchObject({ code: 4, value: { error: { code: "DISCOVERY_FAILED" } } })
})

test("`login --import` accepts a token response that expired long ago and begins with a byte order mark", async () => {
  const one = await lab()
  await one.setUp()
  const response = { ...(await one.server.mint()), expires_at: 0 }
  const file = one.file("response.json", `\uFEFF${JSON.stringify(response)}`)

  const login = await one.run("login", "--import", file)

  expect(login).toMatchObject({ code: 0, stdout: expect.stringMatching(/expired; the first use/) })
  expect(await one.run("token")).toMatchObject({ code: 0 })
})

test("`login --import=~/FILE` finds the file in the home directory, because shells leave this tilde unchanged", async () => {
  const one = await lab()
  await one.setUp()
  one.file("tokens.json", JSON.stringify(await one.server.mint()))
  one.hasOwnProcesses = true
  one.environment = { HOME: one.directory }

  expect(await one.run("login", "--import=~/tokens.json")).toMatchObject({ code: 0 })
})

test.each([
  ["a lifetime from last month", -30, {}],
  ["a lifetime from a fast clock", 1, {}],
  ["an expiry from a fast clock", 1, { expires_at: 4e9 }],
])("`login --import` takes a file with %s for expired", async (_, days, more) => {
  const one = await lab()
  await one.setUp()
  const file = one.file("tokens.json", JSON.stringify({ ...(await one.server.mint()), ...more }))
  const written = new Date(Date.now() + days * 86_400_000)
  utimesSync(file, written, written)

  const { stdout } = await one.run("login", "--import", file)

  expect(stdout).toContain("expired; the first use")
  expect(await one.json("token")).toMatchObject({ code: 0, value: { generation: 2 } })
})

test("`login --import` says when it has to assume the issue time", async () => {
  const one = await lab()
  await one.setUp()
  const imported = async (more: object): Promise<string> => {
    const text = JSON.stringify({ ...(await one.server.mint()), ...more })
    return (await one.runWithInput(text, "login", "--import", "-")).stdout
  }

  expect(await imported({})).toContain("if it was issued just now")
  expect(await imported({ created: Date.now() - 86_400_000 })).toContain("expired; the first use")
})

test("`login` names the account, and says if it replaces another or is there twice", async () => {
  const one = await lab()
  one.environment = stateIn(one.directory).environment
  const logIn = async (name: string, email: string) => {
    const claims = Buffer.from(JSON.stringify({ sub: email, email, exp: 4e9 })).toString(
      "base64url",
    )
    const tokens = { ...(await one.server.mint()), id_token: `e30.${claims}.c2ln` }
    return one.runWithInput(JSON.stringify(tokens), "login", "--import", "-", "--account", name)
  }
  for (const name of ["home", "work"]) await one.init("--account", name)

  expect(await logIn("home", "me@example.com")).toMatchObject({
    stdout: expect.stringMatching(/^Logged in as me@example\.com\./),
    stderr: "",
  })
  expect((await logIn("work", "me@example.com")).stderr).toContain(
    "`quorate --account home` is already logged in to the same account",
  )
  expect((await logIn("work", "work@example.com")).stderr).toContain(
    "replaces the login of me@example.com",
  )
})
