/** Recognizes refreshes and logouts, in the forms that real services use. */

import { type Field, type Fields, parseTopLevelFields, jwtPart, asTokenString } from "./fields.ts"
import type { HttpRequest, Logout, Refresh } from "./types.ts"

/** A quick test of the URL and the body. A request that fails it is not parsed. */
export const TOKEN_REQUEST_PREFILTER: RegExp =
  /token|refresh|revo[ck]|(?:log|sign)[_-]?out|deauthorize/i

/** The path of a revocation (RFC 7009) or a logout. An introspection has the same body. */
const LOGOUT = /(?:revoke|revocation|(?:log|sign)[_-]?out|deauthorize)(?:[_-]?token)?\/?$/i
/**
 * A path at which the bearer token itself may be revoked, such as `/logout` or
 * `/2/auth/token/revoke`. At `/keys/1/revoke` it only authorizes a call about something else.
 */
const OWN_LOGOUT = /(?:log|sign)[_-]?out|deauthorize|(?:^|auth\d?|oidc|\/token|\/v\d+)[/.]revo/i
/** GitHub revokes with a `DELETE` of these paths. */
const DELETED = /\/applications\/[^/]+\/(?:token|grant)$/
/** The path of a refresh without `grant_type`, such as `/auth/refresh`. */
const REFRESH = /\/refresh(?:[_-]?(?:access[_-]?)?token)?\/?$/i
const TOKEN_PATH = /(?:token|auth\/refresh|refresh[_-]?session)\/?$/i

/** Fields that are compared separately, or that only describe the library (MSAL). */
const IGNORED_FIELD =
  /^(?:refreshtoken$|clientassertion$|clientrequestid$|clientinfo$|xclient|xms|xapp)/
/**
 * Headers that describe the connection, the library or a trace. Any other header may select a
 * tenant or prove who the client is, so it must be equal.
 */
const IGNORED_HEADER =
  /^(?:accept-|content-|x-forwarded-|x-b3-|x-datadog-|x-stainless-|x-ms-|amz-sdk-|x-client-(?:sku|ver|os|cpu|info)$|(?:b3|baggage|connection|dpop|newrelic|auth0-client|x-goog-api-client)$)|trace|telemetry|user-agent|(?:request|correlation)-?id|idempotency|\bdate$/

export interface Recognized {
  readonly refresh?: Refresh
  /** The tokens that the request revokes if it succeeds. */
  readonly revoked?: readonly Logout[]
  /** True for a token request with another grant, whose response may start a login. */
  readonly isLogin?: boolean
  /** Present if the request looks like a refresh. `problem` is what it lacks to be protected. */
  readonly missed?: { readonly place: string; readonly problem: string }
}

export function recognize(request: HttpRequest): Recognized {
  const { body, headers, method } = request
  const { origin, pathname, search } = new URL(request.url)
  const place = origin + pathname
  const all = [...parseTopLevelFields(search), ...parseTopLevelFields(body ?? "")]
  const fields: Fields = Object.fromEntries(all)
  const grant = fields["granttype"]
  const token = asTokenString(fields["refreshtoken"])
  // Nhost posts nothing but the refresh token to `/token`.
  const isBare = method === "POST" && all.length === 1 && pathname.endsWith("/token")
  const isRefresh =
    grant === undefined
      ? isBare || REFRESH.test(pathname)
      : /^refresh_?token$/i.test(grant as string)
  if (isRefresh && token !== undefined)
    return { refresh: { request, token, place, kind: kindOf(place, all, request) } }
  const field = token === undefined ? "top-level refresh_token" : "grant_type"
  const missed = {
    place,
    problem: body === null ? "refresh_token in a readable body or in its URL" : field,
  }
  if (grant !== undefined) return isRefresh ? { missed } : { isLogin: true }

  const bearer = bearerToken(Object.fromEntries(headers)["authorization"])
  if (LOGOUT.test(pathname) || (method === "DELETE" && DELETED.test(pathname))) {
    const named = [token, fields["token"], fields["accesstoken"]].flatMap(
      (one) => asTokenString(one) ?? [],
    )
    const isOwn = named.length === 0 && bearer !== undefined && OWN_LOGOUT.test(pathname)
    if (isOwn) return { revoked: [{ token: bearer, isSuspected: true }] }
    return { revoked: named.map((one) => ({ token: one })) }
  }
  const mentionsToken = /refresh_?token"?\s*[:=]|"refresh_token"\s*[,}]/i.test(body ?? "")
  const isMissed = TOKEN_PATH.test(pathname)
    ? body === null || mentionsToken
    : mentionsToken && /refresh|graphql/i.test(pathname)
  return method === "POST" && isMissed ? { missed } : {}
}

/** Returns the access token of an `Authorization` header (RFC 6750 §2.1, RFC 9449 §7.1). */
export function bearerToken(authorization: string | null | undefined): string | undefined {
  return /^(?:Bearer|DPoP|token) (.+)/i.exec(authorization ?? "")?.[1]
}

function kindOf(place: string, all: readonly Field[], { headers }: HttpRequest): string {
  const assertion = all.find(([name]) => name === "clientassertion")?.[1]
  const { iss, sub } = jwtPart(assertion, 1)
  const compared = all
    .filter(([name]) => !IGNORED_FIELD.test(name))
    .map(([name, value]) => [name, name === "scope" ? String(value).split(" ").sort() : value])
  return JSON.stringify([
    place,
    compared.map((field) => JSON.stringify(field)).sort(),
    headers.filter(([name]) => !IGNORED_HEADER.test(name)),
    // Each client assertion (RFC 7523) and DPoP proof (RFC 9449) is new, but names the same key.
    [iss, sub, jwtPart(assertion, 0)],
    Object.entries(jwtPart(Object.fromEntries(headers)["dpop"], 0)["jwk"] ?? {})
      .map(String)
      .sort(),
  ])
}
