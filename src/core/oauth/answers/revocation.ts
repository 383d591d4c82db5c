/**
 * Decides whether a revocation (RFC 7009) has succeeded. If not, it can be repeated, because a
 * second request does no harm.
 */

import { mayRejectEncoding } from "../request-format.ts"
import type { Exchange, PreparedRequest, RevocationRequest } from "../types.ts"
import { findError } from "./dialects.ts"
import { decodeResponseText } from "./response-fields.ts"

const WEB_PAGE = /<(!doctype html|html|head|body|meta|script)[\s>]/i

/**
 * True if the server says that the token no longer exists. That is a 200, which it should also send
 * for an unknown token (§2.2). Google, Linear and Notion send a 400 instead, whose error says that
 * the token is no longer valid. After a redirect, a 204 from a proxy or a 503, the token may still
 * exist (§2.2.1).
 *
 * §2.2 ignores the body of a 200. But a web page comes from a captive portal or a proxy's login, so
 * the request may not have arrived. The content type proves nothing: servers send "OK" as HTML.
 */
export function isRevoked({ response }: Exchange): boolean {
  if (response?.status === 200) return !WEB_PAGE.test(decodeResponseText(response.body))
  if (response?.status !== 400) return false
  const error = findError(decodeResponseText(response.body), response.headers)
  return error?.kind === "dead" || error?.code === "invalid_token"
}

/** Sends the request, and its fallback if that is needed. Returns the exchange that counts. */
export async function exchangeRevocation(
  { fallback, ...request }: RevocationRequest,
  send: (request: PreparedRequest) => Promise<Exchange>,
): Promise<Exchange> {
  const first = await send(request)
  // This includes `invalid_token`, which a server may also send because it has found no token.
  if (fallback === undefined || !mayRejectEncoding(first.response?.status ?? 0)) return first
  const second = await send(await fallback())
  return !isRevoked(second) && mayRejectEncoding(second.response?.status ?? 0) ? first : second
}
