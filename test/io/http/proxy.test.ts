// Requests to the authorization server through a proxy: which requests use it, and which failure is
// recorded if it doesn't work.

import http, { createServer, type Server } from "node:http"
import https from "node:https"
import dns from "node:dns"
import { once } from "node:events"
import { type AddressInfo, connect } from "node:net"
import { buffer } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { getCACertificates, setDefaultCACertificates } from "node:tls"

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest"

import { reasonOf } from "../../../src/core/status/describe.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import { proxyOf as ask } from "../../../src/io/http/proxy.ts"
import { tunnelThrough } from "../../../src/io/http/connection.ts"
import { gitStorage } from "../../../src/io/witness-storage/git.ts"
import { directFetch } from "../../../packages/refresh-once/src/sender/direct-fetch.ts"
import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { type RawServer, reply, secureServer } from "../oauth/misbehaving.ts"
import { replaceIn, setVariables } from "../machine/imitated.ts"
import { BODY, closeAll, PAIR, post, closeLater } from "../oauth/sending.ts"
import { discover } from "../../../src/io/oauth/metadata.ts"

// Another test in this process may have run a command, which follows the proxy variables from then
// on.
const forgetCommand = (): void =>
  void Reflect.deleteProperty(globalThis, Symbol.for("quorate.is-command"))
beforeEach(() => (forgetCommand(), forgetCommand))

// The command's script is bundled with its own copy of the module.
vi.resetModules()
const { followProxyVariables } = await import("../../../src/io/http/proxy.ts")

/** Returns the proxy of the command, or of a library in a program whose Node uses proxies. */
function proxyOf(
  url: string,
  variables: Readonly<Record<string, string>>,
  isCommand = false,
): string | null {
  if (isCommand) followProxyVariables()
  const names = ["ALL_PROXY", "HTTPS_PROXY", "NO_PROXY", "NODE_USE_ENV_PROXY"]
  const unset = names.flatMap((name) => [name, name.toLowerCase()]).map((name) => [name, undefined])
  // In two steps, because Windows ignores the case of a name.
  setVariables(Object.fromEntries(unset))
  setVariables({ NODE_USE_ENV_PROXY: "1", ...variables })
  return ask(url)
}

afterEach(closeAll)

test.each([
  ["https://as.example/token", "", "http://proxy:1"],
  ["https://as.example/token", "other.example, .example.org", "http://proxy:1"],
  ["https://as.example/token", "AS.example", null],
  ["https://as.example/token", "x as.example:443", null],
  ["https://as.example:8443/token", "as.example:443", "http://proxy:1"],
  ["https://as.example/token", ".example", null],
  ["https://as.example/token", "example", "http://proxy:1"],
  ["https://as.example/token", "*.example", null],
  ["https://as.example/token", ".as.example", null],
  ["https://badexample/token", "*.example", "http://proxy:1"],
  ["https://as.example/token", "*", null],
  ["https://10.0.0.7/token", "10.0.0.1-10.0.0.9", null],
  ["https://10.0.1.7/token", "10.0.0.1-10.0.0.9", "http://proxy:1"],
  ["https://10.1.2.3/token", "10.0.0.0/8,.svc", null],
  ["https://11.1.2.3/token", "10.0.0.0/8", "http://proxy:1"],
  ["https://[fd00::7]/token", "10.0.0.0/8 fd00::/8", null],
  ["https://as.example/token", "10.0.0.0/8 /8 10.0.0.0/99", "http://proxy:1"],
  ["https://[::1]:8443/token", "::1", null],
  ["http://127.0.0.1:8765/token", "", null],
])("with a proxy, a request to %s with NO_PROXY=%j goes through %j", (url, NO_PROXY, expected) => {
  expect(proxyOf(url, { HTTPS_PROXY: "proxy:1", NO_PROXY })).toBe(expected)
})

test.each([
  ["https://auth.corp.example", "corp.example", null],
  ["https://corp.example", "corp.example", null],
  ["https://mycorp.example", "corp.example", "http://proxy:1"],
])(
  "for the command a request to %s with NO_PROXY=%j goes through %j",
  (url, NO_PROXY, expected) => {
    expect(proxyOf(url, { HTTPS_PROXY: "proxy:1", NO_PROXY }, true)).toBe(expected)
  },
)

test.each([
  [{ ALL_PROXY: "proxy:1" }, true, "http://proxy:1"],
  [{ ALL_PROXY: "proxy:1", HTTPS_PROXY: "other:1" }, true, "http://other:1"],
  [{ ALL_PROXY: "proxy:1", HTTPS_PROXY: "" }, true, null],
  [{ ALL_PROXY: "socks5://proxy:1" }, true, null],
  [{ ALL_PROXY: "proxy:1" }, false, null],
])("with %j, and the command: %j, a request goes through %j", (env, isCommand, expected) => {
  expect(proxyOf("https://as.example", env, isCommand)).toBe(expected)
})

test.each(["https://localhost:7867", "https://127.0.0.1", "https://[::1]:8443"])(
  "no proxy is asked for %s, which is this machine",
  (url) => {
    expect(proxyOf(url, { HTTPS_PROXY: "proxy:1" })).toBe(null)
  },
)

test("a library uses the environment's proxy only if Node was told to", () => {
  const env = { HTTPS_PROXY: "http://proxy:1" }

  expect(proxyOf("https://as.example", { ...env, NODE_USE_ENV_PROXY: "" })).toBe(null)
  expect(proxyOf("https://as.example", env)).toBe("http://proxy:1")
})

/** Records each `CONNECT` request, and what it reveals about its sender. */
async function proxy(
  answer: (to: string) => string | number,
): Promise<{ url: string; asked: string[] }> {
  const asked: string[] = []
  const server: Server = createServer().on("connect", ({ headers, url = "" }, client) => {
    client.on("error", () => {})
    asked.push(`${url} ${headers["proxy-authorization"] ?? ""}`)
    const said = answer(url)
    if (typeof said === "string") return void client.end(said)
    const way = connect(said, "127.0.0.1", () => {
      client.write("HTTP/1.1 200 OK\r\n\r\n")
      way.pipe(client).pipe(way)
    }).on("error", () => client.destroy())
  })
  await new Promise<void>((ready) => server.listen(0, "127.0.0.1", ready))
  onTestFinished(() => void server.close())
  return { url: `http://me:p%40ss@127.0.0.1:${(server.address() as AddressInfo).port}`, asked }
}

function trustedServer(): Promise<RawServer> {
  const made = selfSigned()
  const certificate = { cert: Buffer.from(made.cert), key: Buffer.from(made.key) }
  const trusted = getCACertificates("default")
  setDefaultCACertificates([...trusted, made.cert])
  onTestFinished(() => setDefaultCACertificates(trusted))
  return closeLater(secureServer(certificate, (socket) => socket.end(reply(200, PAIR))))
}

test("a refresh goes through the proxy, which sees neither the request nor the token", async () => {
  const server = await trustedServer()
  const { asked, url } = await proxy(() => server.port)

  // No server listens at this address, so the request succeeds only if it goes through the proxy.
  const request = post("https://127.0.0.1:1/token")
  const exchange = await sendExchange(request, { claim: () => true, timeoutMs: 5_000, proxy: url })

  expect(exchange).toMatchObject({ failure: null, response: { status: 200, complete: true } })
  expect(asked).toEqual([`127.0.0.1:1 Basic ${Buffer.from("me:p@ss").toString("base64")}`])
  expect(server.received.join("").endsWith(BODY)).toBe(true)
})

test.each(["grün", "пароль"])("the proxy password %s is sent as UTF-8", async (password) => {
  const { asked, url } = await proxy(() => "")
  const through = url.replace("p%40ss", encodeURIComponent(password))

  await sendExchange(post("https://127.0.0.1:1/token"), {
    claim: () => true,
    timeoutMs: 5_000,
    proxy: through,
  })

  expect(asked).toEqual([`127.0.0.1:1 Basic ${Buffer.from(`me:${password}`).toString("base64")}`])
})

test.each([
  ["HTTP/1.1 407 Proxy Authentication Required\r\n\r\n", "PROXY_AUTH"],
  ["HTTP/1.1 403 Forbidden\r\n\r\n", "PROXY_REFUSED"],
  ["HTTP/1.1 502 Bad Gateway\r\n\r\n", "PROXY_FAILED"],
  ["", "PROXY_FAILED"],
])("after a proxy's %j the refresh token is known to be unspent", async (said, code) => {
  const { url } = await proxy(() => said)
  let claims = 0
  const claim = (): boolean => (claims += 1) > 0

  const exchange = await sendExchange(post("https://as.example/token"), { claim, proxy: url })

  expect(exchange).toMatchObject({
    connected: false,
    bodySent: false,
    failure: { phase: "connect", code },
  })
  expect(claims).toBe(0)
})

test.each([
  ["socks5://127.0.0.1:1", "PROXY_INVALID"],
  ["http://me:100%@127.0.0.1:1", "PROXY_INVALID"],
  ["http://127.0.0.1:1", "PROXY_UNREACHABLE"],
])("the proxy %s is named as the fault, and nothing is sent directly", async (proxy, code) => {
  const options = { claim: () => true, proxy }

  const exchange = await sendExchange(post("https://as.example/token"), options)

  expect(exchange.failure).toEqual({ phase: "connect", code })
  expect(reasonOf("connecting", code)).toMatch(/proxy/)
})

test.each(["#", "/", "?", "\\", "/@"])(
  "with a raw %s in the proxy's password, nothing goes to the host that it resembles",
  async (character) => {
    const { asked, url } = await proxy(() => "")
    const { host } = new URL(url)
    const through = `http://${host}${character}rest@127.0.0.1:1`
    const options = { claim: () => true, proxy: through }
    const env = { ...process.env, https_proxy: through, no_proxy: "", NO_PROXY: "" }
    const git = gitStorage("https://git.example/a", "a", () => AbortSignal.timeout(60_000), { env })

    const { failure } = await sendExchange(post("https://as.example/token"), options)

    expect(failure?.code).toBe("PROXY_INVALID")
    await expect(git.read()).rejects.toThrow(
      character === "\\" ? "unable to access" : "needs percent-encoding",
    )
    expect(asked).toEqual([])
  },
)

test("git keeps using a proxy whose user name has a Windows domain", async () => {
  const { asked, url } = await proxy(() => "HTTP/1.1 403 Forbidden\r\n\r\n")
  const through = `http://CORP\\ada:secret@${new URL(url).host}`
  const env = { ...process.env, https_proxy: through, no_proxy: "", NO_PROXY: "" }
  const git = gitStorage("https://git.example/a", "a", () => AbortSignal.timeout(60_000), { env })

  await expect(git.read()).rejects.toThrow("403")

  expect(asked).not.toEqual([])
})

test("a proxy whose name can't be resolved is named as the fault", async () => {
  const error = Object.assign(new Error("no DNS"), { code: "EAI_AGAIN" })
  replaceIn(dns, {
    lookup: (_host: string, _options: unknown, done: (error: Error) => void) =>
      void setImmediate(done, error),
  })
  const options = { claim: () => true, proxy: "http://proxy.example:8080" }

  const exchange = await sendExchange(post("https://as.example/token"), options)

  expect(exchange.failure?.code).toBe("PROXY_UNREACHABLE")
})

test("what a proxy delivers before it hangs up can still be read afterwards", async () => {
  const sent = Buffer.alloc(10_000, "x")
  const { url } = await proxy(() => `HTTP/1.1 200 OK\r\n\r\n${sent.toString()}`)
  const tunnel = tunnelThrough(url, "as.example:443")
  await once(tunnel, "open")
  await setTimeout(100)

  const read = await buffer(tunnel)

  expect(read.length).toBe(sent.length)
})

test("a proxy that never responds is named, in a refresh and in discovery", async () => {
  const silent = createServer().on("connect", (_, client) =>
    client
      .on("error", () => {})
      .on("end", () => client.destroy())
      .resume(),
  )
  await once(silent.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void silent.close())
  proxyOf("https://as.example", {
    HTTPS_PROXY: `127.0.0.1:${(silent.address() as AddressInfo).port}`,
  })

  const { failure } = await sendExchange(post("https://as.example/token"), {
    claim: () => true,
    timeoutMs: 50,
  })

  expect(failure?.code).toBe("PROXY_TIMEOUT")
  await expect(discover("https://as.example", { timeoutMs: 50 })).rejects.toMatchObject({
    statusCause: "PROXY_TIMEOUT",
    hint: "Check HTTPS_PROXY and the network.",
  })
})

test("a direct connection that fails says that it used no proxy", async () => {
  const error = Object.assign(new Error("no DNS"), { code: "EAI_AGAIN" })
  replaceIn(dns, {
    lookup: (_host: string, _options: unknown, done: (error: Error) => void) =>
      void setImmediate(done, error),
  })
  proxyOf("https://as.example", {})

  await expect(discover("https://as.example")).rejects.toMatchObject({
    hint: expect.stringMatching(/used no proxy.*HTTPS_PROXY/),
  })
})

test("a refresh keeps its TLS connection where an editor adds its agent to every request", async () => {
  const server = await trustedServer()
  const { request } = http
  replaceIn(http, {
    request: (options: http.RequestOptions) => request({ ...options, agent: new http.Agent() }),
  })

  const exchange = await sendExchange(post(`https://127.0.0.1:${server.port}/token`), {
    claim: () => true,
  })

  expect(exchange).toMatchObject({ failure: null, response: { status: 200 } })
})

test("no tunnel, and no request of `refreshFile`, goes through an editor's agent", async () => {
  const server = await trustedServer()
  const { asked, url } = await proxy(() => server.port)
  replaceIn(http, { request: () => expect.unreachable("the editor has got the request") })
  const endpoint = "https://127.0.0.1:1/token"

  const exchange = await sendExchange(post(endpoint), { claim: () => true, proxy: url })
  const response = await directFetch(url)(endpoint, { method: "POST", body: BODY })

  expect(exchange).toMatchObject({ failure: null, response: { status: 200 } })
  expect(await response.text()).toBe(PAIR)
  expect(asked).toHaveLength(2)
})

test("a proxy with TLS opens a tunnel only if its certificate is trusted", async () => {
  const { cert, key } = selfSigned()
  const secure = https.createServer({ cert, key }).on("connect", (_, client) => {
    client.on("error", () => {}).end("HTTP/1.1 200 OK\r\n\r\nhello")
  })
  await once(secure.listen(0, "127.0.0.1"), "listening")
  const trusted = getCACertificates("default")
  onTestFinished(() => (secure.close(), setDefaultCACertificates(trusted)))
  const url = `https://127.0.0.1:${(secure.address() as AddressInfo).port}`
  const read = async () => String(await buffer(tunnelThrough(url, "as.example:443")))

  await expect(read()).rejects.toMatchObject({ code: "DEPTH_ZERO_SELF_SIGNED_CERT" })
  setDefaultCACertificates([...trusted, cert])

  expect(await read()).toBe("hello")
})

test("in the settings of Node's agent, an empty variable gives way to its other spelling", () => {
  const [url, HTTPS_PROXY] = ["https://bucket.example", "http://proxy.example:3128"]

  expect(ask(url, { https_proxy: "", HTTPS_PROXY })).toBe(HTTPS_PROXY)
  expect(ask(url, { HTTPS_PROXY, no_proxy: "", NO_PROXY: "bucket.example" })).toBeNull()
})
