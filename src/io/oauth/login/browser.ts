/**
 * Logs in with the browser (RFC 8252): shows the authorization server's login page, waits for the
 * authorization code, and exchanges the code for tokens. This file decides what to ask the server
 * for. oauth4webapi handles PKCE, `state`, `nonce` and `iss`, and the `Redirect` receives the
 * response.
 */

import {
  authorizationCodeGrantRequest,
  calculatePKCECodeChallenge,
  expectNoNonce,
  generateRandomCodeVerifier,
  generateRandomNonce,
  generateRandomState,
  nopkce,
  processAuthorizationCodeResponse,
  processPushedAuthorizationResponse,
  pushedAuthorizationRequest,
  validateAuthResponse,
} from "oauth4webapi"
import { usageError } from "../../../core/base/errors.ts"
import { isEntra } from "../issuer.ts"
import { exchangeParameters, resourcesOf } from "../../../core/oauth/refresh-parameters.ts"
import type { Redirect } from "../../../core/ports/redirect.ts"
import {
  type LoginExtras,
  type LoginResponse,
  type LoginServer,
  hasNonce,
  toLoginResponse,
  safeEndpoint,
  scopeParameter,
} from "./login.ts"
import { otherIssuerError, runStep } from "./errors.ts"
import { authorizationStep, codeExchangeStep, pushStep } from "./steps.ts"
import { CODE_EXCHANGE_RETRY_MS, retryUntilResponse } from "./lost-answer.ts"
import { toUrlSearchParams } from "../token-endpoint.ts"

interface BrowserLoginOptions extends LoginExtras {
  readonly redirect: Redirect
  /** Shows the login page. Rejects if the user can't see it. */
  readonly show: (url: string) => Promise<void>
  /** Called when the browser has delivered a response. The login continues when this resolves. */
  readonly answered?: (() => Promise<void>) | undefined
  /** How long to repeat a request if its connection fails, in ms. */
  readonly repeatMs?: number | undefined
}

/**
 * The parameters that the login sets itself, or that would change where and how the response comes.
 */
const RESERVED = new Set(
  `response_type client_id redirect_uri scope state nonce code_challenge code_challenge_method
   response_mode request request_uri`.split(/\s+/),
)

/** @throws QuorateError `INVALID_OPTIONS` that names the parameter. */
export function checkParameters(parameters: Readonly<Record<string, string>>): void {
  const taken = Object.keys(parameters).find((name) => RESERVED.has(name))
  if (taken === undefined) return
  const message = `parameters: ${taken} is set by the login itself`
  throw usageError("INVALID_OPTIONS", message, "Leave it out, and set a scope with `scope`.")
}

/**
 * Resolves with the tokens when the user has logged in.
 *
 * @throws QuorateError `DECLINED` or `LOGIN_FAILED`, or the signal's reason.
 */
export async function browserLogin(
  at: LoginServer,
  {
    answered: onAnswer,
    parameters = {},
    repeatMs = CODE_EXCHANGE_RETRY_MS,
    redirect,
    show,
    refreshParameters = null,
    resources = resourcesOf(refreshParameters),
  }: BrowserLoginOptions,
): Promise<LoginResponse> {
  const { authentication, client, request, server } = at
  const { signal } = request
  const endpoint = safeEndpoint(server, "authorization_endpoint")
  const verifier = at.hasPkce ? generateRandomCodeVerifier() : null
  const state = generateRandomState()
  // OpenID Connect only recommends a nonce for this flow, but some servers refuse a login without
  // one.
  const nonce = at.scope?.split(" ").includes("openid") === true ? generateRandomNonce() : null
  const answered = redirect.answer(state)
  const asked = { nonce, parameters, resources, uri: redirect.uri, state, verifier }
  const shown = show(await authorizationUrl(endpoint, at, asked))
  const answerUrl = await Promise.race([answered, shown.then(() => answered)])
  signal.throwIfAborted()
  await onAnswer?.()
  signal.throwIfAborted()
  const checked = await runStep(authorizationStep(at, parameters), signal, async () =>
    checkRedirect(at, answerUrl, state),
  )
  return runStep(codeExchangeStep(at), signal, () =>
    retryUntilResponse(async (ended) => {
      const issuedAtMs = Date.now()
      const answer = await authorizationCodeGrantRequest(
        server,
        client,
        authentication,
        checked,
        redirect.uri,
        verifier ?? nopkce,
        {
          ...request,
          additionalParameters: toUrlSearchParams(exchangeParameters(refreshParameters)),
          signal: ended,
        },
      )
      // If there is no ID token that repeats the nonce, PKCE alone proves that the response belongs
      // to this login. Without PKCE, `state` does.
      const expectedNonce = nonce !== null && (await hasNonce(answer)) ? nonce : expectNoNonce
      return toLoginResponse(at, answer, issuedAtMs, (...given) =>
        processAuthorizationCodeResponse(...given, { expectedNonce }),
      )
    }, repeatMs),
  )
}

function checkRedirect({ client, server }: LoginServer, url: URL, state: string): URLSearchParams {
  const named = url.searchParams.get("iss")
  if (named && named !== server.issuer && url.searchParams.get("state") === state)
    throw otherIssuerError(server.issuer, named)
  return validateAuthResponse(server, client, url, state)
}

interface AuthorizationRequest {
  readonly nonce: string | null
  readonly parameters: Readonly<Record<string, string>>
  readonly resources: readonly string[]
  readonly uri: string
  readonly state: string
  /** Null for a server that rejects PKCE. */
  readonly verifier: string | null
}

async function authorizationUrl(
  endpoint: string,
  at: LoginServer,
  { nonce, parameters, resources, uri, state, verifier }: AuthorizationRequest,
): Promise<string> {
  const { client, parameters: usual, scope, server } = at
  const url = new URL(endpoint)
  // Without `prompt=consent`, servers should ignore the scope `offline_access` (OpenID Connect Core
  // §11). Entra ID accepts the scope anyway. There the prompt would do harm if only an
  // administrator can consent: all other users would be refused, even if the administrator has
  // already consented.
  const wantsConsent =
    scope?.split(" ").includes("offline_access") === true && !isEntra(url.hostname)
  const asked = {
    ...(wantsConsent && { prompt: "consent" }),
    ...usual,
    ...scopeParameter(at),
    ...parameters,
    response_type: "code",
    client_id: client.client_id,
    redirect_uri: uri,
    state,
    ...(verifier !== null && {
      code_challenge: await calculatePKCECodeChallenge(verifier),
      code_challenge_method: "S256",
    }),
    ...(nonce === null ? {} : { nonce }),
  }
  const isPushed = server.require_pushed_authorization_requests === true
  const form = isPushed ? new URLSearchParams() : url.searchParams
  for (const [name, value] of Object.entries(asked)) form.set(name, value)
  for (const resource of resources) form.append("resource", resource)
  if (!isPushed) return url.href
  url.searchParams.set("client_id", client.client_id)
  url.searchParams.set("request_uri", await pushRequest(at, form, parameters))
  return url.href
}

/**
 * Sends the login's parameters directly to the server, so that they can't be changed in the browser
 * (RFC 9126).
 *
 * @returns the name under which the login page finds the parameters.
 */
function pushRequest(
  at: LoginServer,
  form: URLSearchParams,
  parameters: AuthorizationRequest["parameters"],
): Promise<string> {
  const { authentication, client, request, server } = at
  safeEndpoint(server, "pushed_authorization_request_endpoint")
  return runStep(pushStep(at, parameters), request.signal, async () => {
    const answer = await pushedAuthorizationRequest(server, client, authentication, form, request)
    const response = await processPushedAuthorizationResponse(server, client, answer)
    return response.request_uri
  })
}
