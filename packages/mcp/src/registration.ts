/**
 * Registers a client with an authorization server that allows this without an account (RFC 7591).
 */

import { randomBytes } from "node:crypto"

import {
  allowInsecureRequests,
  customFetch,
  type AuthorizationServer,
  type CustomFetchOptions,
  dynamicClientRegistrationRequest,
  processDynamicClientRegistrationResponse,
} from "oauth4webapi"

import { isQuorateError, QuorateError } from "#base/errors"
import { asObjectOrEmpty, parseJson } from "#oauth/json"
import { isLoopback } from "#oauth/loopback"
import type { ClientAuthentication } from "#oauth/types"
import { type FailingStep, runStep } from "#internal/io/oauth/login/errors"
import { sendSmallRequest } from "#http/small-request"
import { isEndpointAllowedForIssuer } from "#http/target"

interface Registration {
  /** The client's name on the server's login page. */
  readonly name: string
  readonly redirectUris: readonly string[]
  /** The redirect URI that a client would have if the user registered it. */
  readonly ownRedirectUri: string
  readonly scope: string | null
  /** True if the user will log in with a code on another device (RFC 8628). */
  readonly isDevice: boolean
  /** Client metadata to add or replace (RFC 7591 §2). */
  readonly metadata?: Readonly<Record<string, unknown>> | undefined
}

export interface RegisteredClient {
  readonly clientId: string
  readonly clientSecret: string | undefined
  readonly clientAuthentication: ClientAuthentication | undefined
  /** When the registration expires, epoch ms. Null if it doesn't. */
  readonly endsAtMs: number | null
}

/**
 * The ways of authentication, the best one first. `none` is best, because a program on a user's
 * machine can't keep a secret (RFC 8252 §8.5).
 */
const METHODS = ["none", "client_secret_post", "client_secret_basic"] as const
const DEVICE = "urn:ietf:params:oauth:grant-type:device_code"

/** @throws QuorateError `LOGIN_FAILED`. */
export async function registerClient(
  server: AuthorizationServer,
  { isDevice, metadata, name, ownRedirectUri, redirectUris, scope }: Registration,
  signal: AbortSignal,
): Promise<RegisteredClient> {
  const { registration_endpoint: endpoint } = server
  const advice = {
    hint: `Register a client with the provider, with the redirect URI ${ownRedirectUri}. Then pass its client ID with \`clientId\`.`,
    problem: "needs_own_client",
  }
  if (endpoint === undefined || !isEndpointAllowedForIssuer(server.issuer, endpoint)) {
    const message = "the server doesn't allow clients to register themselves"
    throw new QuorateError("LOGIN_FAILED", "refused", message, advice)
  }
  const { token_endpoint_auth_methods_supported: knownMethods = METHODS } = server
  const method = METHODS.find((option) => knownMethods.includes(option)) ?? "none"
  const grants = ["authorization_code", "refresh_token", ...(isDevice ? [DEVICE] : [])]
  const requested = {
    client_name: name,
    application_type: "native",
    redirect_uris: [...redirectUris],
    grant_types: grants,
    response_types: ["code"],
    token_endpoint_auth_method: method,
    ...metadata,
  }
  const step: FailingStep = {
    name: "the registration of a client",
    asked: `for a native client with the grant types ${grants.join(", ")}`,
    issuer: server.issuer,
    endpoint,
    // The user's own metadata may contain a software statement, which is an assertion.
    hasSecrets: Object.keys(metadata ?? {}).length > 0,
    refusal: () => advice,
  }
  const register = (more: object): ReturnType<typeof processDynamicClientRegistrationResponse> =>
    runStep(step, signal, async () => {
      const answer = await dynamicClientRegistrationRequest(
        server,
        { ...requested, ...more },
        {
          [allowInsecureRequests]: isLoopback(new URL(server.issuer).hostname),
          [customFetch]: post,
          signal,
        },
      )
      return processDynamicClientRegistrationResponse(answer)
    })
  // Some servers later grant only the scopes that were registered. Others refuse to register the
  // scopes of an API. So try with the scopes first, and then without.
  const client = await (scope === null
    ? register({})
    : register({ scope, ...metadata }).catch((error: unknown) => {
        if (!isQuorateError(error) || error.kind !== "refused") throw error
        return register({})
      }))
  const { client_id: clientId, client_secret: secret } = client
  const { client_secret_expires_at: endsAt, token_endpoint_auth_method: taken = method } = client
  return {
    clientId,
    clientSecret: typeof secret === "string" && taken !== "none" ? secret : undefined,
    clientAuthentication: METHODS.find((option) => option === taken),
    endsAtMs: typeof endsAt === "number" && endsAt > 0 ? endsAt * 1_000 : null,
  }
}

/** The HTTP status with which login pages answer an unknown client. */
const UNKNOWN = new Set([400, 401, 404, 422])

/**
 * Returns false if the server seems to have forgotten a client that had registered itself. The user
 * would then see an error instead of a login page. This check doesn't show anything to the user. It
 * can be wrong, because no standard defines an error for this case, and some login pages reject
 * every request that doesn't come from a browser.
 *
 * @param asked the parameters that the login will send.
 */
export async function isRegistered(
  server: AuthorizationServer,
  asked: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<boolean> {
  const { authorization_endpoint: page, require_pushed_authorization_requests: isPushed } = server
  if (page === undefined || isPushed === true || !isEndpointAllowedForIssuer(server.issuer, page))
    return true
  const url = new URL(page)
  // A random challenge has no code verifier. So if the server returns a code, it is useless.
  const challenge = {
    code_challenge: randomBytes(32).toString("base64url"),
    code_challenge_method: "S256",
  }
  const query = {
    response_type: "code",
    state: "registered",
    prompt: "none",
    ...challenge,
    ...asked,
  }
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value)
  try {
    const { headers, status } = await sendSmallRequest(url.href, { accept: "text/html" }, signal)
    const isRefused = /[?&#]error=(?:invalid_client|unauthorized_client)\b/.test(
      headers.get("location") ?? "",
    )
    return !UNKNOWN.has(status) && !isRefused
  } catch {
    signal.throwIfAborted()
    return true
  }
}

/**
 * Sends a registration. Some servers answer with status 200 instead of 201, and don't say when the
 * secret expires. Corrects both, because oauth4webapi is strict.
 */
async function post(
  url: string,
  { body, headers, signal }: CustomFetchOptions<"POST", string>,
): Promise<Response> {
  const answer = await sendSmallRequest(url, headers, signal, { json: body })
  if (answer.status !== 200 && answer.status !== 201) return answer
  const client = asObjectOrEmpty(parseJson(await answer.text()))
  return Response.json({ client_secret_expires_at: 0, ...client }, { status: 201 })
}
