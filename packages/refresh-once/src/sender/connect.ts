/**
 * Sends one request on a connection of its own, directly or through a proxy. Unlike
 * `src/io/http/connection.ts`, it runs on Node 18.
 *
 * Mocks and editors replace `http.request` and even `http.ClientRequest`, and may then connect
 * without TLS. So a request gets no header or body until it is seen on this module's own socket.
 */

import { once } from "node:events"
import type { ClientRequest, IncomingMessage, RequestOptions } from "node:http"
import net from "node:net"
import { Duplex } from "node:stream"

import {
  readResponse,
  type ReceivedResponse,
  TOKEN_BODY_BYTES_MAX,
} from "../../../../src/io/http/read-response.ts"
import { HEADER_BYTES_MAX, withRepairedHeaders } from "../../../../src/io/http/repair-headers.ts"
import { nameCheckFor } from "../../../../src/io/http/server-name.ts"
import { defaultUserAgent } from "../../../../src/io/http/user-agent.ts"

const CONNECT_MS = 25_000
/** Node's `fetch` waits as long for a connection. */
const FETCH_CONNECT_MS = 10_000
/** Node's default for each address, 250 ms, is too short for a satellite or a mobile link. */
const ATTEMPT_MS = 1_000

export interface Route {
  readonly proxy: string | null
  /**
   * True to trust exactly the certificates that Node's `fetch` trusts. Otherwise the certificate is
   * checked whatever the environment says, and the system's authorities count too.
   */
  readonly isLikeFetch?: boolean | undefined
}

export interface RawRequest {
  readonly method: string | undefined
  readonly headers: Readonly<Record<string, string>>
  readonly body: unknown
  /** Ends the request. What has arrived of the response is kept. */
  readonly signal: AbortSignal | null | undefined
}

/** @throws the connection's error. It has `isUnsent` if no byte of the request has left. */
export async function sendOnOwnConnection(
  url: URL,
  { body, headers, method, signal }: RawRequest,
  route: Route,
): Promise<ReceivedResponse> {
  const limit = AbortSignal.timeout(route.isLikeFetch ? FETCH_CONNECT_MS : CONNECT_MS)
  const options = { method, path: `${url.pathname}${url.search}`, signal: signal ?? undefined }
  let outgoing: ClientRequest | undefined
  try {
    outgoing = await requestOn(withRepairedHeaders(await connect(url, route, limit)), options)
    for (const [name, value] of Object.entries({ host: url.host, ...headers }))
      outgoing.setHeader(name, value)
  } catch (error) {
    outgoing?.destroy()
    const { code, message } = error as NodeJS.ErrnoException
    throw Object.assign(new Error(message), {
      code: limit.aborted ? "TIMEOUT" : code,
      isUnsent: true,
    })
  }
  return readResponse(outgoing.end(body ?? undefined), TOKEN_BODY_BYTES_MAX, signal)
}

/** Returns a request on `socket` of which no byte has been sent. */
async function requestOn(socket: Duplex, options: RequestOptions): Promise<ClientRequest> {
  try {
    const http = await import("node:http")
    // Node's own class is behind the subclasses and proxies that mocks put in its place.
    let prototype: object = http.ClientRequest.prototype
    while (Object.getPrototypeOf(prototype) instanceof http.OutgoingMessage)
      prototype = Object.getPrototypeOf(prototype) as object
    let isTaken = false
    const outgoing = new (prototype.constructor as typeof ClientRequest)({
      ...options,
      setHost: false,
      maxHeaderSize: Math.max(HEADER_BYTES_MAX, http.maxHeaderSize),
      insecureHTTPParser: true,
      createConnection: () => ((isTaken = true), socket),
    }).on("error", () => {})
    if (isTaken && (await once(outgoing, "socket"))[0] === socket) return outgoing
    outgoing.destroy()
    throw foreignSocket()
  } catch (error) {
    socket.destroy()
    throw error
  }
}

function foreignSocket(): Error {
  const message = "a library intercepts Node's connections"
  return Object.assign(new Error(message), { code: "FOREIGN_SOCKET" })
}

async function connect(url: URL, route: Route, signal: AbortSignal): Promise<net.Socket> {
  const { isLikeFetch, proxy } = route
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1")
  const isSecure = url.protocol === "https:"
  const attemptMs = Math.max(ATTEMPT_MS, net.getDefaultAutoSelectFamilyAttemptTimeout?.() ?? 0)
  const families = { autoSelectFamily: true, autoSelectFamilyAttemptTimeout: attemptMs }
  const to = { host, port: Number(url.port || (isSecure ? 443 : 80)), ...families }
  const ready = async (socket: net.Socket, event: string): Promise<net.Socket> => {
    try {
      await once(socket, event, { signal })
      return socket.on("error", () => {})
    } catch (error) {
      socket.destroy()
      throw error
    }
  }
  const throughProxy = (): Promise<net.Socket> | null =>
    proxy === null
      ? null
      : tunnel(to, proxy, (at) => connect(at, { isLikeFetch, proxy: null }, signal), signal)
  if (!isSecure) return (isLikeFetch && throughProxy()) || ready(net.connect(to), "connect")
  const tls = await import("node:tls")
  const secured = async (ca?: string[], hidesTls = false): Promise<net.Socket> => {
    const tunnelled = await throughProxy()
    const way = hidesTls ? streamOver(tunnelled ?? net.connect(to)) : tunnelled
    const through = way === null ? to : { host, socket: way }
    const servername = net.isIP(host) === 0 ? { servername: host } : {}
    if (isLikeFetch) {
      const socket = tls.connect({ ...through, ...servername, ALPNProtocols: ["http/1.1"] })
      return ready(socket, "secureConnect")
    }
    const checkServerIdentity = nameCheckFor(tls.checkServerIdentity)
    const checks = { ...(ca && { ca }), checkServerIdentity, rejectUnauthorized: true }
    const socket = tls.connect({ ...through, ...servername, ...checks })
    await ready(socket, "secureConnect")
    if (socket.authorized) return socket
    socket.destroy()
    if (hidesTls) throw foreignSocket()
    // Some mocks replace `connect` of every socket, and only pretend a handshake. With TLS over a
    // stream, they get encrypted bytes, and pass them on.
    return secured(ca, true)
  }
  return secured().catch((error: NodeJS.ErrnoException) => {
    // A company's own authority is often only in the system's store, which Node doesn't read by
    // itself. Node 22.15 is the first that can.
    const isUnknown = /^(?:UNABLE_TO_|SELF_SIGNED_CERT|DEPTH_ZERO)/.test(error.code ?? "")
    const isAllowed = !isLikeFetch && !process.env["NODE_OPTIONS"]?.includes("--use-bundled-ca")
    if (!isUnknown || !isAllowed || !("getCACertificates" in tls)) throw error
    return secured([...tls.getCACertificates(), ...tls.getCACertificates("system")])
  })
}

function streamOver(socket: net.Socket): Duplex {
  const stream = new Duplex({
    read: () => void socket.resume(),
    write: (chunk: Buffer, _, done) => void socket.write(chunk, done),
    destroy: (error, done) => (socket.destroy(), done(error)),
  })
  socket.on("data", (chunk) => stream.push(chunk) || socket.pause())
  socket.on("end", () => stream.push(null)).on("error", (error) => stream.destroy(error))
  return stream
}

/** Opens a connection through a proxy (RFC 9110 §9.3.6). */
async function tunnel(
  { host, port }: { readonly host: string; readonly port: number },
  proxy: string,
  open: (proxy: URL) => Promise<net.Socket>,
  signal: AbortSignal,
): Promise<net.Socket> {
  const url = new URL(proxy)
  const login = loginOf(url.username, url.password)
  const target = `${host.includes(":") ? `[${host}]` : host}:${port}`
  const ask = async (socket: net.Socket): Promise<unknown[]> => {
    const asked = await requestOn(socket, { method: "CONNECT", path: target, signal })
    asked.setHeader("host", target).setHeader("user-agent", defaultUserAgent()["user-agent"])
    if (login !== ":")
      asked.setHeader("proxy-authorization", `Basic ${Buffer.from(login).toString("base64")}`)
    return once(asked.end(), "connect")
  }
  const [{ statusCode }, socket] = (await open(url)
    .then(ask)
    .catch((error: NodeJS.ErrnoException) => {
      if (error.code === "FOREIGN_SOCKET") throw error
      throw Object.assign(new Error("the proxy can't be reached", { cause: error }), {
        code: "PROXY_UNREACHABLE",
      })
    })) as [IncomingMessage, net.Socket]
  if (statusCode === 200) return socket
  socket.destroy()
  throw Object.assign(new Error(`the proxy rejected the request (${statusCode})`), {
    code: statusCode === 407 ? "PROXY_AUTH" : "PROXY_REFUSED",
  })
}

function loginOf(username: string, password: string): string {
  try {
    return [username, password].map(decodeURIComponent).join(":")
  } catch {
    const message = "the proxy's URL has a % that isn't part of an escape"
    throw Object.assign(new Error(message), { code: "PROXY_INVALID" })
  }
}
