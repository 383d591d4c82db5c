/**
 * Answers the most frequent request, `GET /v1/token` without parameters, while the token is valid.
 * It skips the router, which is a large part of the cost of so small a request. The request is
 * admitted like any other, and whatever needs a rejection or a wait is left to `routes.ts`.
 */

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http"

import { tryOrNull } from "#base/errors"
import { pendingAsk } from "#plugin/handover"
import type { Token } from "#api/types"
import { admit, type AccessControlContext, isProblem } from "./access.ts"
import type { AccountServices } from "./accounts.ts"
import type { CloseEmitter } from "./client-limits.ts"
import { JSON_HEADERS } from "./problem.ts"
import type { GatewayTokenCache } from "./tokens.ts"

/** Request headers that change the response. */
const ROUTED_HEADERS = ["origin", "if-none-match", "quorate-rejected"]
/** The client's limit applies, but a request that is passed on must not be counted twice. */
const CLOSED_AT_ONCE: CloseEmitter = { once: (_, listener) => listener() }

interface Parts {
  readonly guarded: AccessControlContext
  readonly services: AccountServices
}

/** @returns false if nothing was written, and the router has to answer. */
export function answerFromCache(
  { headers, method, url }: IncomingMessage,
  outgoing: ServerResponse,
  parts: Parts,
): boolean {
  if (method !== "GET" || url !== "/v1/token") return false
  if (ROUTED_HEADERS.some((name) => name in headers)) return false
  // The router meets the same error, and turns it into a response.
  const cached = tryOrNull(() => cachedTokenFor(headers, parts))
  if (cached === null) return false
  writeToken(outgoing, cached.token, cached.tokens)
  return true
}

function cachedTokenFor(
  headers: IncomingHttpHeaders,
  { guarded, services }: Parts,
): { readonly token: Token; readonly tokens: GatewayTokenCache } | null {
  const permit = admit(headers, CLOSED_AT_ONCE, guarded, "use")
  const service = isProblem(permit) ? null : services.ownFor(permit)
  // Without a valid token, `peekToken` would start a refresh that `getToken` might hold back.
  if (service === null || service.tokens.current === null) return null
  if (pendingAsk(service.session) !== null) return null
  return { token: service.session.peekToken(), tokens: service.tokens }
}

/**
 * Writes to Node's response directly, because a `Response` would need a web stream for its body.
 */
export function writeToken(
  outgoing: ServerResponse,
  token: Token,
  tokens: GatewayTokenCache,
): void {
  const body = JSON.stringify(tokens.json(token))
  const own = { etag: tokens.etagOf(token), "content-length": Buffer.byteLength(body) }
  outgoing.writeHead(200, { ...JSON_HEADERS, ...own }).end(body)
}
