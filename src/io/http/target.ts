/** Decides which URLs a token may be sent to. */

import { isLoopback } from "../../core/oauth/loopback.ts"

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
  return targetOf(url)
}

export function targetOf(url: URL): Target {
  const secure = url.protocol === "https:"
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
