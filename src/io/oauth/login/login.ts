/**
 * The parts that both interactive logins use: the server's metadata, the client's authentication
 * and the scope. The logins themselves are in `browser.ts` and `device.ts`, which use oauth4webapi.
 */

import {
  allowInsecureRequests,
  customFetch,
  type AuthorizationServer,
  type Client,
  type ClientAuth,
  type TokenEndpointResponse,
} from "oauth4webapi"
import { QuorateError, refusedError } from "../../../core/base/errors.ts"
import { quoteUrl } from "../../../core/base/shown-url.ts"
import { privateKeyJwt } from "../client-assertion.ts"
import { expectedIdTokenIssuer, issuerInIdToken, looksLikeEntra } from "../issuer.ts"
import { endpointsToMetadata } from "../known-endpoints.ts"
import { unverifiedJwtClaims } from "../../../core/oauth/answers/lifetime.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"
import type { Endpoints, KnownServer } from "../../../core/oauth/servers/known-server.ts"
import { findServer } from "../../../core/oauth/servers/find.ts"
import { isLoopback } from "../../../core/oauth/loopback.ts"
import type { RefreshParameters, ProviderSettings } from "../../../core/oauth/types.ts"
import { type AskedLogin, flowHint, sentences } from "./hints.ts"
import { send, createDpopSender, createFormatSender, peekJsonBody } from "./request.ts"
import { inStandardEncoding, withServerTime } from "../id-token.ts"
import { discoverForLogin, INSECURE_METADATA_HINT, type ServerMetadata } from "../metadata.ts"
import { metadataText } from "../metadata-cache.ts"
import { clockOffsetFromResponse } from "../probe.ts"
import { isEndpointAllowedForIssuer } from "../../http/target.ts"
import { createClientAuth } from "../token-endpoint.ts"

export interface LoginServer extends AskedLogin {
  readonly authentication: ClientAuth
  readonly known: KnownServer | null
  /** See `LoginTokens.metadata`. */
  readonly metadata?: string | undefined
  /** False for the few servers that reject a login with PKCE (RFC 7636). */
  readonly hasPkce: boolean
  /** True if an ID token may name a tenant in place of the metadata's issuer (`issuer.ts`). */
  readonly mayNameTenant: boolean
  /** The parameter in which this client requests the scope. */
  readonly scopeName: string
  /** Parameters that this server's login page needs. The login's own parameters take precedence. */
  readonly parameters: Readonly<Record<string, string>>
  readonly request: {
    readonly [allowInsecureRequests]: boolean
    readonly [customFetch]: typeof send
    readonly signal: AbortSignal
  }
}

/** What a login asks for in addition to the scope. */
export interface LoginExtras {
  /** Parameters that are only for the server's login page, such as `login_hint`. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  readonly refreshParameters?: RefreshParameters | null | undefined
  /** The APIs for which tokens may be needed later. @defaultValue those in `terms` */
  readonly resources?: readonly string[] | undefined
}

/** A token response (RFC 6749 §5.1) as text, and when its request was sent, epoch ms. */
export interface LoginResponse {
  readonly text: string
  readonly issuedAtMs: number
  /**
   * The difference between the server's clock and this machine's. Absent if the response didn't
   * contain the time.
   */
  readonly clockOffsetMs?: number | undefined
}

/**
 * How long to wait for the tokens after a code was sent, in ms. This applies even if the login is
 * cancelled, because the response may contain tokens.
 */
export const CODE_EXCHANGE_TIMEOUT_MS = 30_000

/**
 * With `endpoints`, which the user has set, the server doesn't need metadata.
 *
 * @throws QuorateError `DISCOVERY_FAILED`, or one of the kind `usage` if neither an issuer nor an
 *   endpoint for logins is set.
 */
export async function resolveLoginServer(
  settings: ProviderSettings,
  clientSecret: string | null,
  signal: AbortSignal,
  { endpoints: own = {}, format }: Pick<KnownProvider, "endpoints" | "format"> = {},
): Promise<LoginServer> {
  const { clientId, tokenEndpoint } = settings
  const endpoints = tokenEndpoint === null ? own : { ...own, token: tokenEndpoint }
  const issuer = settings.issuer ?? tokenEndpoint ?? ""
  if (settings.issuer === null && own.authorization === undefined && own.device === undefined) {
    const message = "the profile has a token endpoint but no issuer"
    throw new QuorateError("USAGE", "usage", message, { hint: OWN_LOGIN_HINT, problem: NO_PAGE })
  }
  const found =
    settings.issuer === null ? null : await discoverForLogin(issuer, { endpoints, format })
  const { known, server } = found ?? {
    known: findServer(issuer),
    server: { issuer, ...endpointsToMetadata(endpoints) },
  }
  const insecure = isLoopback(new URL(issuer).hostname)
  const defaultScope = settings.scope === null ? (scopeOf(server) ?? known?.scope ?? null) : null
  return {
    server,
    known,
    metadata: found === null ? undefined : textToSave(issuer, found, endpoints),
    hasPkce: known?.refusesPkceWithSecret !== true || clientSecret === null,
    mayNameTenant: looksLikeEntra(issuer),
    client: { client_id: clientId },
    authentication: createClientAuth(
      settings,
      clientSecret,
      tokenEndpoint === null ? server : undefined,
    ),
    credential: settings.clientAuthentication === "none" ? "none" : "secret",
    hasCustomHeaders: false,
    scope: settings.scope ?? defaultScope,
    defaultScope,
    scopeName: (clientSecret === null ? known?.publicScopeParameter : undefined) ?? "scope",
    parameters: known?.parameters ?? {},
    request: { [allowInsecureRequests]: insecure, [customFetch]: send, signal },
  }
}

/** Longer metadata isn't passed on, so that the tokens still fit into the same IPC frame. */
const METADATA_BYTES_MAX = 16_384

/** Metadata with the user's own endpoints isn't saved, because it would outlast a change of these. */
function textToSave(issuer: string, metadata: ServerMetadata, own: Endpoints): string | undefined {
  if (Object.keys(endpointsToMetadata(own)).length > 0) return undefined
  const text = metadataText(issuer, { metadata, foundAtMs: Date.now(), movedAtMs: 0 })
  return Buffer.byteLength(text) <= METADATA_BYTES_MAX ? text : undefined
}

/** Returns the parameter that requests the scope, in the server's own spelling. */
export function scopeParameter({ known, scope, scopeName }: LoginServer): Record<string, string> {
  return scope === null ? {} : { [scopeName]: scope.replaceAll(" ", known?.scopeSeparator ?? " ") }
}

/**
 * Returns the scope to ask for if the user hasn't set one. Servers that support `offline_access`
 * issue a refresh token only for this scope (OpenID Connect Core §11). Servers with a single scope
 * sometimes refuse a login without it. In all other cases the server's own default is best.
 */
function scopeOf({ scopes_supported: known = [] }: AuthorizationServer): string | null {
  if (!known.includes("offline_access")) return known.length === 1 ? (known[0] ?? null) : null
  return known.includes("openid") ? "openid offline_access" : "offline_access"
}

const OTHER_FLOW = {
  authorization_endpoint: "device",
  device_authorization_endpoint: "browser",
  pushed_authorization_request_endpoint: "device",
} as const
const NO_PAGE = "no_login_page"
const OWN_LOGIN_HINT = "get a token response with your own login, then call `login(tokens)`"

/**
 * Returns an endpoint from the metadata if it is safe to use.
 *
 * @throws QuorateError `LOGIN_FAILED` if it isn't, or if the server doesn't have it.
 */
export function safeEndpoint(server: AuthorizationServer, field: keyof typeof OTHER_FLOW): string {
  const url = server[field]
  if (url !== undefined && isEndpointAllowedForIssuer(server.issuer, url)) return url
  const name = field.replaceAll("_", " ")
  const other = flowHint(server, OTHER_FLOW[field])
  if (typeof url !== "string") {
    const hint = other === null ? OWN_LOGIN_HINT : `${other} Or ${OWN_LOGIN_HINT}.`
    const options = { hint, problem: NO_PAGE }
    throw new QuorateError("LOGIN_FAILED", "refused", `the server has no ${name}`, options)
  }
  const message = `the server names an insecure ${name}, ${quoteUrl(url)}`
  throw refusedError("LOGIN_FAILED", message, sentences(INSECURE_METADATA_HINT, other))
}

/**
 * Returns the same server for a login with refresh parameters. The client then authenticates with
 * `clientKey`, the tokens are bound to `dpopKey`, and the requests have the `format`.
 */
export function withRefreshParameters(
  at: LoginServer,
  refreshParameters: RefreshParameters | undefined,
): LoginServer {
  const { clientKey, dpopKey, format } = refreshParameters ?? {}
  const sender = dpopKey ? createDpopSender(dpopKey) : send
  return {
    ...at,
    ...(clientKey && { authentication: privateKeyJwt(clientKey), credential: "key" }),
    hasCustomHeaders: dpopKey !== undefined || (format?.headers ?? []).length > 0,
    request: { ...at.request, [customFetch]: createFormatSender(sender, format) },
  }
}

/**
 * Returns the server with the issuer as the response's ID token spells it, if that means the same
 * server. This is needed because oauth4webapi compares issuers letter by letter.
 */
function withIdTokenIssuer(
  { mayNameTenant, server }: LoginServer,
  idToken: unknown,
): AuthorizationServer {
  // Without metadata we don't know the server's own name, and accept any.
  const isNamed = server.issuer !== server.token_endpoint
  const issuer = isNamed
    ? expectedIdTokenIssuer(server.issuer, idToken, mayNameTenant)
    : issuerInIdToken(idToken)
  // oauth4webapi would take an empty issuer for a mistake of its caller.
  return { ...server, issuer: issuer || server.issuer }
}

/** True if the response has an ID token that contains a nonce. */
export async function hasNonce(answer: Response): Promise<boolean> {
  const { id_token: idToken } = await peekJsonBody(answer)
  return unverifiedJwtClaims(inStandardEncoding(idToken))["nonce"] !== undefined
}

/** The function of oauth4webapi that checks the token response of a flow. */
type ResponseCheck = (
  server: AuthorizationServer,
  client: Client,
  response: Response,
) => Promise<TokenEndpointResponse>

/** Checks the token response, and returns it in the form that `login(tokens)` accepts. */
export async function toLoginResponse(
  at: LoginServer,
  answer: Response,
  issuedAtMs: number,
  check: ResponseCheck,
): Promise<LoginResponse> {
  const body = await peekJsonBody(answer)
  const { id_token: idToken } = body
  const recoded = inStandardEncoding(idToken)
  const readable =
    recoded === idToken ? answer : Response.json({ ...body, id_token: recoded }, answer)
  const client = withServerTime(at.client, [...answer.headers])
  const tokens = await check(withIdTokenIssuer(at, recoded), client, readable)
  const clockOffsetMs = clockOffsetFromResponse(answer, issuedAtMs)?.offsetMs
  return { text: JSON.stringify({ ...tokens, id_token: idToken }), issuedAtMs, clockOffsetMs }
}
