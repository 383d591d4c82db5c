/**
 * The HTTP client of `refreshFile`. Unlike `fetch`, it takes a proxy on Node 18, also trusts the
 * system's certificate authorities, and checks the certificate whatever the environment says.
 *
 * It avoids `http.request`, because VS Code replaces that with a function that adds its own agent.
 * The token would then go over a new connection without TLS.
 */

import { once } from "node:events"
import type { IncomingMessage } from "node:http"
import net from "node:net"
import { pipeline, type Readable } from "node:stream"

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
    const socket = await connect(url, proxy, limit).catch((error: NodeJS.ErrnoException) => {
      const code = limit.aborted ? "TIMEOUT" : error.code
      throw Object.assign(new Error(error.message), { code, isUnsent: true })
    })
    try {
      const { ClientRequest } = await import("node:http")
      const outgoing = new ClientRequest({
        createConnection: () => socket,
        method,
        path: `${url.pathname}${url.search}`,
        headers: {
          host: url.host,
          accept: "*/*",
          "user-agent": "node",
          ...(headers as Record<string, string>),
          "accept-encoding": "identity",
          connection: "close",
        },
        signal: signal ?? undefined,
      })
      outgoing.on("error", () => {}).end(body ?? undefined)
      const [incoming] = (await once(outgoing, "response")) as [IncomingMessage]
      return await responseOf(incoming)
    } catch (error) {
      socket.destroy()
      throw error
    }
  }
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
  const secured = async (ca?: string[]): Promise<net.Socket> => {
    const through = proxy === null ? to : { host, socket: await tunnel(to, proxy, signal) }
    const servername = net.isIP(host) === 0 ? { servername: host } : {}
    const checked = { ...through, ...servername, ...(ca && { ca }), rejectUnauthorized: true }
    return ready(tls.connect(checked), "secureConnect")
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

/** Opens a connection through a proxy (RFC 9110 §9.3.6). */
async function tunnel(
  { host, port }: { readonly host: string; readonly port: number },
  proxy: string,
  signal: AbortSignal,
): Promise<net.Socket> {
  const { hostname, password, port: own, protocol, username } = new URL(proxy)
  const proxyHost = hostname.replace(/^\[(.*)\]$/, "$1")
  const http = await import("node:http")
  const isSecure = protocol === "https:"
  const { Agent } = isSecure ? await import("node:https") : http
  const login = loginOf(username, password)
  const target = `${host.includes(":") ? `[${host}]` : host}:${port}`
  const options = {
    agent: new Agent(),
    protocol: isSecure ? "https:" : "http:",
    host: proxyHost,
    port: own,
    // Without this, Node would expect the destination's certificate from the proxy.
    servername: net.isIP(proxyHost) === 0 ? proxyHost : "",
    rejectUnauthorized: true,
    method: "CONNECT",
    path: target,
    headers: {
      host: target,
      ...(login !== ":" && {
        "proxy-authorization": `Basic ${Buffer.from(login).toString("base64")}`,
      }),
    },
    signal,
  }
  const asked = new http.ClientRequest(options).end()
  const [{ statusCode }, socket] = (await once(asked, "connect").catch((error: unknown) => {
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
