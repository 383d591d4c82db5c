/**
 * Reads a message's headers unchanged, and decides which of them a program between a client and a
 * server passes on.
 */

import type { IncomingMessage } from "node:http"

export type Header = readonly [name: string, value: string]

/**
 * Headers that only concern the two ends of one connection (RFC 9110 §7.6.1), and headers that the
 * program in between sets itself.
 */
const NOT_FORWARDED = new Set([
  "connection",
  "keep-alive",
  "proxy-authenticate",
  "proxy-authentication-info",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
  "expect",
  "host",
  "authorization",
  "dpop",
  "origin",
])

export function headersOf({ rawHeaders }: IncomingMessage): readonly Header[] {
  return rawHeaders.flatMap((name, at) => (at % 2 === 0 ? [[name, rawHeaders[at + 1] ?? ""]] : []))
}

/**
 * Returns the value of `Authorization` for a client's ID and secret. RFC 6749 §2.3.1 wants them
 * encoded as in a form, which leaves `-`, `.` and `_` as they are.
 */
export function basicAuthorization(id: string, secret: string): string {
  const encoded = [id, secret].map((text) => String(new URLSearchParams({ "": text })).slice(1))
  return `Basic ${btoa(encoded.join(":"))}`
}

/** @param dropped the names of further headers that are not passed on, in lower case. */
export function forwardedHeaders(
  message: IncomingMessage,
  dropped: readonly string[] = [],
): readonly Header[] {
  const named = (message.headers.connection ?? "")
    .toLowerCase()
    .split(",")
    .map((name) => name.trim())
  const isForwarded = (name: string): boolean =>
    !NOT_FORWARDED.has(name) && !named.includes(name) && !dropped.includes(name)
  return headersOf(message).filter(([name]) => isForwarded(name.toLowerCase()))
}
