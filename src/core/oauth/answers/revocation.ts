/**
 * Decides whether a revocation (RFC 7009) has succeeded. If not, it can be repeated, because a
 * second request does no harm.
 */

import type { Exchange } from "../types.ts"
import { findError } from "./dialects.ts"
import { decodeResponseText } from "./response-fields.ts"

/**
 * True if the server says that the token no longer exists. That is a 200, which it should also send
 * for an unknown token (§2.2). Google, Linear and Notion send a 400 instead, whose error says that
 * the token is no longer valid. After a redirect, a 204 from a proxy or a 503, the token may still
 * exist (§2.2.1).
 */
export function isRevoked({ response }: Exchange): boolean {
  if (response?.status !== 400) return response?.status === 200
  const error = findError(decodeResponseText(response.body), response.headers)
  return error?.kind === "dead" || error?.code === "invalid_token"
}
