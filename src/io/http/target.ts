/** Decides which URLs a token may be sent to, and connects to them. */

import { connect as connectTcp, isIP, type Socket } from "node:net"
import { isLoopback } from "../../core/oauth/loopback.ts"
import { nodeTls, trustFor } from "./authorities.ts"
import { tunnelThrough } from "./tunnel.ts"

/** A checked URL, split into the parts that sockets need. */
export interface Target {
  readonly secure: boolean
  readonly hostname: string
  readonly port: number
  /** The `Host` header. */
  readonly host: string
  /** Path and query. */
  readonly path: string
}

/**
 * How long to try one address of a server before the next one, in ms. Node's default is 250 ms, but
 * a slow mobile network needs that long for one round trip.
 */
const ATTEMPT_TIMEOUT_MS = 1_000

/**
 * Allows `https:` everywhere, and `http:` only on loopback. RFC 6749 §3.2 requires TLS, but nothing
 * on loopback crosses a wire.
 *
 * @returns the target, or the reason why it is rejected: `INVALID_URL` or `INSECURE_URL`.
 */
export function parseTarget(text: string): Target | "INVALID_URL" | "INSECURE_URL" {
  const url = URL.parse(text)
  if (url === null || url.username !== "" || url.password !== "") return "INVALID_URL"
  const secure = url.protocol === "https:"
  if (!secure && url.protocol !== "http:") return "INVALID_URL"
  if (!secure && !isLoopback(url.hostname)) return "INSECURE_URL"
  return {
    secure,
    hostname: url.hostname.replace(/^\[(.*)\]$/, "$1"),
    port: Number(url.port || (secure ? 443 : 80)),
    host: url.host,
    path: `${url.pathname}${url.search}`,
  }
}

/**
 * True if tokens and the browser may be sent to an endpoint that `issuer` names. An issuer with TLS
 * may not name an `http:` port of this machine, because any program here could have taken that
 * port.
 */
export function isEndpointAllowedForIssuer(issuer: string, endpoint: string): boolean {
  const target = parseTarget(endpoint)
  return typeof target !== "string" && (target.secure || URL.parse(issuer)?.protocol === "http:")
}

/**
 * Starts a new connection, and tries both address families (RFC 8305). The socket is ready when it
 * emits `secureConnect` if the target is secure, and `connect` otherwise.
 *
 * @param proxy the proxy's URL, or null for a direct connection.
 * @throws an error with the code `PROXY_INVALID`.
 */
export function dial(target: Target, proxy: string | null = null): Socket {
  const { hostname: host, port } = target
  const families = { autoSelectFamily: true, autoSelectFamilyAttemptTimeout: ATTEMPT_TIMEOUT_MS }
  if (!target.secure) return connectTcp({ host, port, ...families, noDelay: true })
  const tls = { ...trustFor(host), ALPNProtocols: ["http/1.1"] }
  if (proxy === null) return nodeTls().connect({ host, port, ...families, ...tls })
  const tunnel = tunnelThrough(proxyUrl(proxy), `${isIP(host) === 6 ? `[${host}]` : host}:${port}`)
  const socket = nodeTls().connect({ host, socket: tunnel, ...tls })
  tunnel.on("error", (error) => socket.destroy(error)).once("open", () => socket.emit("connect"))
  return socket
}

function proxyUrl(text: string): URL {
  const url = URL.parse(text)
  if (url?.protocol === "http:" || url?.protocol === "https:") return url
  throw Object.assign(new Error("no usable proxy"), { code: "PROXY_INVALID" })
}
