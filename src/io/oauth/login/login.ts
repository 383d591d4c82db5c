/**
 * The parts that both interactive logins use: the server's metadata, the client's authentication,
 * the scope, and the meaning of errors. The logins themselves are in `browser.ts` and `device.ts`,
 * which use oauth4webapi.
 */

import {
  allowInsecureRequests,
  AuthorizationResponseError,
  customFetch,
  JWT_TIMESTAMP_CHECK,
  OperationProcessingError,
  ResponseBodyError,
  type AuthorizationServer,
  type Client,
  type ClientAuth,
  type TokenEndpointResponse,
} from "oauth4webapi"
import {
  isQuorateError,
  QuorateError,
  refusedError,
  retryableError,
  usageError,
} from "../../../core/base/errors.ts"
import { isCauseCode } from "../../../core/oauth/cause.ts"
import { privateKeyJwt } from "../client-assertion.ts"
import { expectedIdTokenIssuer, issuerInIdToken, looksLikeEntra } from "../issuer.ts"
import { endpointsToMetadata } from "../known-endpoints.ts"
import { unverifiedJwtClaims } from "../../../core/oauth/answers/lifetime.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"
import type { KnownServer } from "../../../core/oauth/servers/known-server.ts"
import { findServer } from "../../../core/oauth/servers/find.ts"
import { isLoopback } from "../../../core/oauth/loopback.ts"
import type { RefreshParameters, ProviderSettings } from "../../../core/oauth/types.ts"
import { send, createDpopSender, createFormatSender, peekJsonBody } from "./request.ts"
import { discoverForLogin, errorCodeFor, hintForErrorCode } from "../metadata.ts"
import { clockOffsetFromResponse } from "../probe.ts"
import { isEndpointAllowedForIssuer } from "../../http/target.ts"
import { createClientAuth } from "../token-endpoint.ts"
import { withConnectionHint } from "../../http/proxy.ts"

export interface LoginServer {
  readonly server: AuthorizationServer
  readonly client: Client
  readonly authentication: ClientAuth
  readonly known: KnownServer | null
  /** False for the few servers that reject a login with PKCE (RFC 7636). */
  readonly hasPkce: boolean
  /** True if an ID token may name a tenant in place of the metadata's issuer (`issuer.ts`). */
  readonly mayNameTenant: boolean
  /** Separated by spaces. Null means the server's default. */
  readonly scope: string | null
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
    throw usageError("USAGE", "the profile has a token endpoint but no issuer", OWN_LOGIN_HINT)
  }
  const { known, server } =
    settings.issuer === null
      ? { known: findServer(issuer), server: { issuer, ...endpointsToMetadata(endpoints) } }
      : await discoverForLogin(issuer, { endpoints, format })
  const insecure = isLoopback(new URL(issuer).hostname)
  return {
    server,
    known,
    hasPkce: known?.refusesPkceWithSecret !== true || clientSecret === null,
    mayNameTenant: looksLikeEntra(issuer),
    client: { client_id: clientId },
    authentication: createClientAuth(
      settings,
      clientSecret,
      tokenEndpoint === null ? server : undefined,
    ),
    scope: settings.scope ?? scopeOf(server) ?? known?.scope ?? null,
    scopeName: (clientSecret === null ? known?.publicScopeParameter : undefined) ?? "scope",
    parameters: known?.parameters ?? {},
    request: { [allowInsecureRequests]: insecure, [customFetch]: send, signal },
  }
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

const OTHER_WAY = {
  authorization_endpoint: '`way: "device"`',
  device_authorization_endpoint: '`way: "browser"`',
  pushed_authorization_request_endpoint: '`way: "device"`',
} as const
const OWN_LOGIN_HINT = "get a token response with your own login, then call `login(tokens)`"

/**
 * Returns an endpoint from the metadata if it is safe to use.
 *
 * @throws QuorateError `LOGIN_FAILED` if it isn't, or if the server doesn't have it.
 */
export function safeEndpoint(server: AuthorizationServer, field: keyof typeof OTHER_WAY): string {
  const url = server[field]
  if (url !== undefined && isEndpointAllowedForIssuer(server.issuer, url)) return url
  const name = field.replaceAll("_", " ")
  const what = url === undefined ? "the server has no" : "the server names an insecure"
  throw refusedError(
    "LOGIN_FAILED",
    `${what} ${name}`,
    `use ${OTHER_WAY[field]}, or ${OWN_LOGIN_HINT}`,
  )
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
    ...(clientKey && { authentication: privateKeyJwt(clientKey) }),
    request: { ...at.request, [customFetch]: createFormatSender(sender, format) },
  }
}

/**
 * Returns the server with the issuer as the response's ID token spells it, if that means the same
 * server. This is needed because oauth4webapi compares issuers letter by letter.
 */
export async function withIdTokenIssuer(
  { mayNameTenant, server }: LoginServer,
  answer: Response,
): Promise<AuthorizationServer> {
  const { id_token: idToken } = await peekJsonBody(answer)
  // Without metadata we don't know the server's own name, and accept any.
  const isNamed = server.issuer !== server.token_endpoint
  const issuer = isNamed
    ? expectedIdTokenIssuer(server.issuer, idToken, mayNameTenant)
    : issuerInIdToken(idToken)
  return { ...server, issuer: issuer ?? server.issuer }
}

/** True if the response has an ID token that contains a nonce. */
export async function hasNonce(answer: Response): Promise<boolean> {
  return unverifiedJwtClaims((await peekJsonBody(answer))["id_token"])["nonce"] !== undefined
}

/** Returns the token response in the form that `login(tokens)` accepts. */
export function toLoginResponse(
  tokens: TokenEndpointResponse,
  answer: Response,
  issuedAtMs: number,
): LoginResponse {
  const clockOffsetMs = clockOffsetFromResponse(answer, issuedAtMs)?.offsetMs
  return { text: JSON.stringify(tokens), issuedAtMs, clockOffsetMs }
}

/**
 * Runs one step of a login. Errors of oauth4webapi contain codes and tokens, so only a short error
 * code is passed on.
 */
export async function loginStep<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    signal.throwIfAborted()
    throw loginError(error)
  }
}

/** The error codes for a wrong client ID or secret: from RFC 6749 §5.2, and from GitHub. */
const CLIENT_REFUSED: ReadonlySet<string> = new Set([
  "invalid_client",
  "incorrect_client_credentials",
])

export function loginError(error: unknown): unknown {
  if (isQuorateError(error)) return error
  const word = errorCodeOf(error)
  if (word === "access_denied") {
    return refusedError("DECLINED", "the login was declined at the server")
  }
  if (word === "expired_token") return deviceCodeExpiredError()
  if (isServerError(error)) {
    return new QuorateError("LOGIN_FAILED", "refused", `the server rejected the login (${word})`, {
      hint: CLIENT_REFUSED.has(word)
        ? "Check `clientId`, `clientSecret` and `clientAuthentication`. After a change at the provider, call `setProvider()`."
        : "Check the client's registration with the provider: grant types, redirect URI, scope.",
      // Replace `unauthorized_client`, because as a cause in the status it means that refreshes are
      // not allowed.
      statusCause: word === "unauthorized_client" ? "client_refused" : word,
    })
  }
  if (word === JWT_TIMESTAMP_CHECK) {
    const message = `the ID token isn't valid at the time of this computer's clock (${word})`
    return refusedError(
      "LOGIN_FAILED",
      message,
      "Correct the clock and its time zone, then log in again.",
    )
  }
  if (error instanceof OperationProcessingError) {
    const message = `the response doesn't match this server (${word})`
    return refusedError(
      "LOGIN_FAILED",
      message,
      "Check the issuer's address and the network. Another server, a proxy or a firewall may have responded.",
    )
  }
  return new QuorateError(
    "LOGIN_FAILED",
    "retryable",
    `the login failed because of a network error (${word})`,
    {
      hint:
        hintForErrorCode(word) ?? withConnectionHint("Check the network, then log in again.", word),
      statusCause: word,
    },
  )
}

/** The error for a device code that the user didn't enter in time. */
export function deviceCodeExpiredError(): QuorateError {
  const hint = "Log in again. If the server's page has shown an error, check the scope."
  return retryableError("TIMEOUT", "the code was not used in time", hint)
}

export function isServerError(
  error: unknown,
): error is ResponseBodyError | AuthorizationResponseError {
  return error instanceof ResponseBodyError || error instanceof AuthorizationResponseError
}

/** Returns the server's error code, or the code of the failure. */
export function errorCodeOf(error: unknown): string {
  if (isServerError(error)) return isCauseCode(error.error) ? error.error : "unreadable"
  return errorCodeFor(error)
}
