/**
 * The HTTP client of `refreshFile`. Unlike `fetch`, it takes a proxy on Node 18, also trusts the
 * system's certificate authorities, and checks the certificate whatever the environment says.
 *
 * Mocks and editors replace `http.request` and even `http.ClientRequest`, and may then connect
 * without TLS. So a request gets no header or body until it is seen on this module's own socket.
 */

import { once } from "node:events"
import type { ClientRequest, IncomingMessage, RequestOptions } from "node:http"
import net from "node:net"
import { Duplex, pipeline, type Readable } from "node:stream"

import { nameCheckFor } from "../../../../src/io/http/server-name.ts"
import type { Fetch } from "../shared/types.ts"

const CONNECT_MS = 25_000
/** Node's default for each address, 250 ms, is too short for a satellite or a mobile link. */
const ATTEMPT_MS = 1_000

/**
 * Follows one redirect that keeps the method and the origin, such as from `/token/` to `/token`.
 */
export function withSameOriginRedirect(fetch: Fetch): Fetch {
  return async (url, init) => {
    const manual = { ...init, redirect: "manual" } as const
    const response = await fetch(url, manual)
    const statuses = init.method === "GET" ? [301, 302, 307, 308] : [307, 308]
    const location = statuses.includes(response.status) ? response.headers.get("location") : null
    const target = location === null ? null : new URL(location, url)
    if (target?.origin !== new URL(url).origin) return response
    void response.body?.cancel().catch(() => {})
    return fetch(target.href, manual)
  }
}

/** Returns a `fetch` that follows no redirect. */
export function directFetch(proxy: string | null): Fetch {
  return async (address, { body, headers, method, signal }) => {
    const url = new URL(address)
    const limit = AbortSignal.timeout(CONNECT_MS)
    const options = { method, path: `${url.pathname}${url.search}`, signal: signal ?? undefined }
    const outgoing = await connect(url, proxy, limit)
      .then((socket) => requestOn(socket, options))
      .catch((error: NodeJS.ErrnoException) => {
        const code = limit.aborted ? "TIMEOUT" : error.code
        throw Object.assign(new Error(error.message), { code, isUnsent: true })
      })
    try {
      const all = {
        host: url.host,
        accept: "*/*",
        "user-agent": "node",
        ...(headers as Record<string, string>),
        "accept-encoding": "identity",
        connection: "close",
      }
      for (const [name, value] of Object.entries(all)) outgoing.setHeader(name, value)
      outgoing.end(body ?? undefined)
      const [incoming] = (await once(outgoing, "response")) as [IncomingMessage]
      return await responseOf(incoming)
    } catch (error) {
      outgoing.destroy()
      throw error
    }
  }
}

/** Returns a request on `socket` of which no byte has been sent. */
async function requestOn(socket: net.Socket, options: RequestOptions): Promise<ClientRequest> {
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

async function responseOf(incoming: IncomingMessage): Promise<Response> {
  const { headers, statusCode: status = 0 } = incoming
  let body: Readable = incoming
  // Some servers compress although they were asked not to.
  if (/gzip|deflate|br/.test(headers["content-encoding"] ?? "")) {
    const { createBrotliDecompress, createUnzip } = await import("node:zlib")
    const decoder = headers["content-encoding"] === "br" ? createBrotliDecompress() : createUnzip()
    body = pipeline(incoming, decoder, () => {})
  }
  // Reading starts at once, because a stream drops its buffered part when the connection breaks.
  const chunks = body[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>
  let next = chunks.next()
  next.catch(() => {})
  const stream = new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const { done, value } = await next
        if (done) return controller.close()
        controller.enqueue(value)
        next = chunks.next()
        next.catch(() => {})
      },
      cancel: () => void body.destroy(),
    },
    { highWaterMark: 0 },
  )
  return new Response([204, 205, 304].includes(status) ? null : stream, {
    status,
    headers: Object.entries(headers).map(([name, value]) => [name, String(value)]),
  })
}

async function connect(url: URL, proxy: string | null, signal: AbortSignal): Promise<net.Socket> {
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
  if (!isSecure) return ready(net.connect(to), "connect")
  const tls = await import("node:tls")
  const secured = async (ca?: string[], hidesTls = false): Promise<net.Socket> => {
    const tunnelled = proxy === null ? null : await tunnel(to, proxy, signal)
    const way = hidesTls ? streamOver(tunnelled ?? net.connect(to)) : tunnelled
    const through = way === null ? to : { host, socket: way }
    const servername = net.isIP(host) === 0 ? { servername: host } : {}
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
    const isAllowed = !process.env["NODE_OPTIONS"]?.includes("--use-bundled-ca")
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
  signal: AbortSignal,
): Promise<net.Socket> {
  const url = new URL(proxy)
  const login = loginOf(url.username, url.password)
  const target = `${host.includes(":") ? `[${host}]` : host}:${port}`
  const ask = async (socket: net.Socket): Promise<unknown[]> => {
    const asked = await requestOn(socket, { method: "CONNECT", path: target, signal })
    asked.setHeader("host", target)
    if (login !== ":")
      asked.setHeader("proxy-authorization", `Basic ${Buffer.from(login).toString("base64")}`)
    return once(asked.end(), "connect")
  }
  const [{ statusCode }, socket] = (await connect(url, null, signal)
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
