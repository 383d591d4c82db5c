// @module-tag long

// The sender leaves to Node's `fetch` what its own connection can't do, but never a request that a
// server has already seen.

import { execFile } from "node:child_process"
import { once } from "node:events"
import { globSync, writeFileSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from "node:http2"
import { createServer as createTlsServer } from "node:https"
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from "node:net"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { promisify } from "node:util"
import { gzipSync } from "node:zlib"

import { expect, onTestFinished, test } from "vitest"

import { EMBEDDED_NODE } from "../../../src/io/machine/node-version.ts"
import { installed } from "../../../test/process/registry.ts"
import { directory } from "../../../test/session/profiles.ts"
import { BEHIND_PROXY, selfSigned } from "../../gateway/test/certificate.ts"

const PROGRAM = `
  const { refreshOnce } = await import(${JSON.stringify(new URL("../src/index.ts", import.meta.url))})
  const [url, ...flags] = process.argv.slice(1)
  let crashSafe = null
  const sender = [process.execPath, ...flags, "-"]
  const send = refreshOnce({ sender, onRefresh: (one) => (crashSafe = one.crashSafe) })
  const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: "old" })
  const result = await send(url, { method: "POST", body }).then(
    async (response) => ({ ...(await response.json()), crashSafe }),
    (error) => ({ error: error.cause.code }),
  )
  console.log(JSON.stringify(result))`
/** Imitates a future Node, whose `fetch` gives a dispatcher a handler with one method renamed. */
const RENAMED = `
  const usual = fetch
  globalThis.fetch = (url, { dispatcher, ...init }) => {
    const dispatch = (request, { onData, onResponseData, ...others }) =>
      dispatcher.dispatch(request, { ...others, onChunk: onData ?? onResponseData })
    return usual(url, { ...init, ...(dispatcher && { dispatcher: { dispatch } }) })
  }`
const FUTURE = ["--import", `data:text/javascript,${encodeURIComponent(RENAMED)}`]
const CERTIFICATE = selfSigned()
const TOKENS = { access_token: "new", refresh_token: "next" }
const KEPT = { ...TOKENS, crashSafe: true }
const FORM = "grant_type=refresh_token&refresh_token=old"

interface Setting {
  readonly node?: string
  readonly proxy?: string
  /** Node's flags for the sender. */
  readonly flags?: readonly string[]
}

interface Lab {
  /** The URLs of token endpoints. `/?to=URL` redirects. */
  readonly urls: Readonly<Record<"http" | "https" | "onlyHttp2" | "closed", string>>
  readonly proxies: Readonly<Record<"socks" | "forwarding", string>>
  /** What the servers have got: each request's body, and the name of each proxy that was used. */
  readonly seen: string[]
  /** Refreshes in a new application, which must print no warning. */
  readonly refresh: (url: string, setting?: Setting) => Promise<unknown>
}

async function addressOf(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A SOCKS5 proxy (RFC 1928) that connects to the requested port on loopback. */
function socksProxy(onTunnel: () => void): Server {
  return createTcpServer((near) => {
    const open = (request: Buffer): void => {
      const far = connect(request.readUInt16BE(request.length - 2), "127.0.0.1", () => {
        onTunnel()
        near.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]))
        near.pipe(far).pipe(near)
      }).on("error", () => near.destroy())
    }
    near.on("error", () => {})
    near.once("data", ([version]: Buffer) =>
      version === 5 ? near.once("data", open).write(Buffer.from([5, 0])) : near.destroy(),
    )
  })
}

async function lab(): Promise<Lab> {
  const seen: string[] = []
  const serve = (
    request: IncomingMessage | Http2ServerRequest,
    response: ServerResponse | Http2ServerResponse,
  ): void =>
    void text(request).then((body) => {
      seen.push(body)
      const location = new URL(request.url ?? "", "http://unused").searchParams.get("to")
      response.statusCode = location === null ? 200 : 307
      response.setHeader("content-encoding", "gzip")
      if (location !== null) response.setHeader("location", location)
      response.end(gzipSync(JSON.stringify(TOKENS)))
    })
  const forwarding = createServer(serve).on("request", () => seen.push("forwarding"))
  forwarding.on("connect", (_, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"))
  const urls = {
    http: `http://${await addressOf(createServer(serve))}/`,
    https: `https://${await addressOf(createTlsServer(CERTIFICATE, serve))}/`,
    onlyHttp2: `https://${await addressOf(createSecureServer(CERTIFICATE, serve))}/`,
    closed: "",
  }
  const proxies = {
    socks: `socks5://${await addressOf(socksProxy(() => seen.push("socks")))}`,
    forwarding: `http://${await addressOf(forwarding)}`,
  }
  const closed = createTcpServer()
  urls.closed = `http://${await addressOf(closed)}/`
  await once(closed.close(), "close")
  const refresh: Lab["refresh"] = async (url, { flags = [], node, proxy } = {}) => {
    const home = directory()
    const authority = join(home, "authority.pem")
    writeFileSync(authority, CERTIFICATE.cert)
    const env = {
      HOME: home,
      PATH: process.env["PATH"],
      NODE_EXTRA_CA_CERTS: authority,
      ...(proxy && { NODE_USE_ENV_PROXY: "1", HTTP_PROXY: proxy }),
    }
    const words = ["--input-type=module", "-e", PROGRAM, url, ...flags]
    const { stderr, stdout } = await promisify(execFile)(node ?? process.execPath, words, { env })
    expect(stderr).not.toContain("REFRESH_ONCE")
    return JSON.parse(stdout)
  }
  return { proxies, refresh, seen, urls }
}

test("the sender sends through a SOCKS5 proxy", async () => {
  const { proxies, refresh, seen, urls } = await lab()
  // Through SOCKS, Node's `fetch` can't reach an IP address with TLS.
  const url = urls.https.replace("127.0.0.1", BEHIND_PROXY)

  expect(await refresh(url, { proxy: proxies.socks })).toEqual(KEPT)
  expect(seen).toEqual(["socks", FORM])
})

test("the sender uses a plain fetch if it doesn't know the handler", async () => {
  const { refresh, seen, urls } = await lab()

  expect(await refresh(urls.https, { flags: FUTURE })).toEqual(KEPT)
  expect(seen).toEqual([FORM])
})

test.for([
  ["on its own connection", []],
  ["with a plain fetch", FUTURE],
] as const)("nothing is sent again after a redirect that fails %s", async ([, flags]) => {
  const { refresh, seen, urls } = await lab()

  const result = await refresh(`${urls.https}?to=${urls.closed}`, { flags })

  expect(result).toEqual({ error: "ECONNREFUSED" })
  expect(seen).toEqual([FORM])
})

test("nothing is sent again after a TLS alert that follows the request", async () => {
  const { refresh } = await lab()
  let connections = 0
  // In TLS 1.3 a client sends its request before the server has checked its certificate.
  const server = createTlsServer({ ...CERTIFICATE, requestCert: true, minVersion: "TLSv1.3" })
  server.on("connection", () => (connections += 1))

  const result = await refresh(`https://${await addressOf(server)}/`)

  expect(result).toEqual({ error: expect.any(String) })
  expect(connections).toBe(1)
})

test("the sender speaks HTTP/2, and lets a proxy forward http:", async () => {
  const { proxies, refresh, seen, urls } = await lab()

  expect(await refresh(urls.onlyHttp2)).toEqual(KEPT)
  expect(seen.splice(0)).toEqual([FORM])
  expect(await refresh(urls.http, { proxy: proxies.forwarding })).toEqual(KEPT)
  expect(seen.splice(0)).toEqual(["forwarding", FORM])
  // Each server gets the request once, although the route changes after a redirect.
  expect(await refresh(`${urls.https}?to=${urls.onlyHttp2}`)).toEqual(KEPT)
  expect(seen.splice(0)).toEqual([FORM, FORM])
  expect(await refresh(`${urls.onlyHttp2}?to=${urls.closed}`)).toEqual({ error: "ECONNREFUSED" })
  expect(seen).toEqual([FORM])
})

test(
  "on the Node of an editor the sender works, and a server with only HTTP/2 gets no request",
  { tags: "full" },
  async ({ skip }) => {
    const home = directory()
    skip(!installed(home, `node@${EMBEDDED_NODE}.0`), "the npm registry is not reached")
    const [node = ""] = globSync(join(home, "node_modules/node/bin/node{,.exe}"))
    const { refresh, seen, urls } = await lab()

    const refused = await refresh(urls.onlyHttp2, { node })

    expect(refused).toEqual({ error: expect.stringMatching(/_PROTOCOL$/) })
    expect(seen).toEqual([])
    expect(await refresh(urls.https, { node })).toEqual(KEPT)
  },
)
