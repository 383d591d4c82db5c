/**
 * Logs in with a code that the user enters on another device (RFC 8628), and asks the token
 * endpoint until that has happened. This file decides how often to ask. The server decides how long
 * the code is valid.
 */

import {
  calculatePKCECodeChallenge,
  customFetch,
  deviceAuthorizationRequest,
  deviceCodeGrantRequest,
  type DeviceAuthorizationResponse,
  generateRandomCodeVerifier,
  processDeviceAuthorizationResponse,
  processDeviceCodeResponse,
} from "oauth4webapi"
import { type QuorateError, refusedError } from "../../../core/base/errors.ts"
import { parseBody } from "../../../core/oauth/json.ts"
import { exchangeParameters, resourcesOf } from "../../../core/oauth/refresh-parameters.ts"
import { parseLifetimeSeconds } from "../../../core/oauth/answers/lifetime.ts"
import { codeExpiredError, errorCodeOf, isServerError, runStep, stepError } from "./errors.ts"
import { flowHint, sentences } from "./hints.ts"
import { deviceCodeStep, devicePollStep } from "./steps.ts"
import {
  CODE_EXCHANGE_TIMEOUT_MS,
  type LoginExtras,
  type LoginResponse,
  type LoginServer,
  safeEndpoint,
  scopeParameter,
  toLoginResponse,
} from "./login.ts"
import { longPause } from "../../http/long-pause.ts"
import { isUsedCode, lostAnswerError } from "./lost-answer.ts"
import { toUrlSearchParams } from "../token-endpoint.ts"

/** What the user needs to log in. */
export interface DeviceCode {
  readonly userCode: string
  readonly url: string
  /** The address that already contains the code. Null if the server doesn't send one. */
  readonly completeUrl: string | null
  readonly expiresInSeconds: number
}

/** The interval between two requests if the server doesn't name one (RFC 8628 §3.2). */
const INTERVAL_SECONDS = 5
/**
 * How much longer the interval gets if the server asks for that (RFC 8628 §3.5), or if a connection
 * fails.
 */
const SLOWER_SECONDS = 5
/**
 * The shortest interval that a server can set. Otherwise a server's mistake could make this program
 * ask without a pause.
 */
const INTERVAL_SECONDS_MIN = 0.1
/** How long a code is valid if the server doesn't say so, although the standard requires it. */
const CODE_SECONDS = 600
/** The responses which mean that the user has not logged in yet. */
const STILL_WAITING: ReadonlySet<string> = new Set(["authorization_pending", "slow_down"])

/** @throws QuorateError `DECLINED`, `TIMEOUT` or `LOGIN_FAILED`, or the signal's reason. */
export async function deviceLogin(
  at: LoginServer,
  show: (code: DeviceCode) => void,
  {
    parameters = {},
    refreshParameters = null,
    resources = resourcesOf(refreshParameters),
  }: LoginExtras = {},
): Promise<LoginResponse> {
  safeEndpoint(at.server, "device_authorization_endpoint")
  const asked = new URLSearchParams({ ...scopeParameter(at), ...parameters })
  for (const resource of resources) asked.append("resource", resource)
  const { code, verifier } = await runStep(deviceCodeStep(at, parameters), at.request.signal, () =>
    start(at, asked),
  )
  const intervalSeconds = code.interval ?? INTERVAL_SECONDS
  if (intervalSeconds >= code.expires_in)
    throw expiresTooEarly(at, code.expires_in, intervalSeconds)
  show({
    userCode: code.user_code,
    url: code.verification_uri,
    completeUrl: code.verification_uri_complete ?? null,
    expiresInSeconds: code.expires_in,
  })
  const additional = toUrlSearchParams(exchangeParameters(refreshParameters))
  if (verifier !== null) additional.set("code_verifier", verifier)
  return poll(at, code, { additional, intervalSeconds })
}

interface StartedLogin {
  readonly code: DeviceAuthorizationResponse
  /** Null unless the server has demanded PKCE. */
  readonly verifier: string | null
}

/**
 * RFC 8628 has no PKCE, but Keycloak demands it in this flow too if the client is set so, and
 * responds with `invalid_request`.
 */
async function start(at: LoginServer, asked: URLSearchParams): Promise<StartedLogin> {
  try {
    return { code: await requestCode(at, asked), verifier: null }
  } catch (error) {
    if (!at.hasPkce || !isServerError(error) || error.error !== "invalid_request") throw error
  }
  const verifier = generateRandomCodeVerifier()
  const withPkce = new URLSearchParams(asked)
  withPkce.set("code_challenge", await calculatePKCECodeChallenge(verifier))
  withPkce.set("code_challenge_method", "S256")
  return { code: await requestCode(at, withPkce), verifier }
}

/** oauth4webapi adds a charset, with which oauthlib rejects this request. */
const FORM_TYPE = { "content-type": "application/x-www-form-urlencoded" }

async function requestCode(
  { authentication, client, request, server }: LoginServer,
  asked: URLSearchParams,
): Promise<DeviceAuthorizationResponse> {
  const answer = await deviceAuthorizationRequest(server, client, authentication, asked, {
    ...request,
    [customFetch]: (url, options) =>
      request[customFetch](url, { ...options, headers: { ...options.headers, ...FORM_TYPE } }),
  })
  return processDeviceAuthorizationResponse(server, client, await inStandardForm(answer))
}

/**
 * Brings the response into the standard form. Some servers write numbers as text, send a form
 * instead of JSON, or don't say how long the code is valid.
 */
async function inStandardForm(answer: Response): Promise<Response> {
  const text = await answer.text()
  const body = parseBody(text)
  const { status } = answer
  if (body === null)
    return new Response(text === "" ? null : text, { headers: answer.headers, status })
  const { expires_in: life, interval, ...rest } = body
  const numbers = {
    expires_in: parseLifetimeSeconds(life) ?? CODE_SECONDS,
    interval: Math.max(parseLifetimeSeconds(interval) || INTERVAL_SECONDS, INTERVAL_SECONDS_MIN),
  }
  return Response.json({ ...rest, ...numbers }, { status })
}

async function poll(
  at: LoginServer,
  code: DeviceAuthorizationResponse,
  {
    additional,
    intervalSeconds,
  }: { readonly additional: URLSearchParams; readonly intervalSeconds: number },
): Promise<LoginResponse> {
  const { signal } = at.request
  const step = devicePollStep(at)
  const endsAtMs = performance.now() + code.expires_in * 1_000
  let seconds = intervalSeconds
  let failure: unknown = null
  while (performance.now() < endsAtMs) {
    await runStep(step, signal, () => longPause(seconds * 1_000, { signal }))
    const isRepeated = failure !== null
    const answer = await runStep(step, signal, () =>
      askForTokens(at, code.device_code, { additional, isRepeated }),
    )
    if (typeof answer !== "string" && !("error" in answer)) return answer
    // Ask less often if the server wants that, and also if the connection failed.
    if (answer !== "authorization_pending") seconds += SLOWER_SECONDS
    failure = typeof answer === "string" ? null : answer.error
  }
  // The user may have entered the code while the server couldn't be asked.
  throw failure === null ? codeExpiredError(step) : stepError(step, failure)
}

/**
 * Makes the error for a code that expires before the server allows the first question about it.
 * quorate doesn't try such a login, because the server may reject a code if it is asked about it
 * too early.
 */
function expiresTooEarly(
  { server }: LoginServer,
  lifeSeconds: number,
  intervalSeconds: number,
): QuorateError {
  const message = `the server's code expires after ${lifeSeconds} s, but the server allows polling only after ${intervalSeconds} s`
  return refusedError(
    "LOGIN_FAILED",
    message,
    sentences("Tell the server's operator.", flowHint(server, "browser")),
  )
}

/** The tokens, the server's code for a pending login, or the error of a request to repeat. */
type PollResult = LoginResponse | string | { readonly error: unknown }

/** Asks the server once. */
async function askForTokens(
  at: LoginServer,
  deviceCode: string,
  {
    additional,
    isRepeated,
  }: { readonly additional: URLSearchParams; readonly isRepeated: boolean },
): Promise<PollResult> {
  const issuedAtMs = Date.now()
  const { authentication, client, request, server } = at
  let answer: Response
  try {
    // Wait for the response even if the login is cancelled. If it contains tokens, they have to be
    // read so that they can be revoked.
    const signal = AbortSignal.timeout(CODE_EXCHANGE_TIMEOUT_MS)
    const whole = { ...request, additionalParameters: additional, signal }
    answer = await deviceCodeGrantRequest(server, client, authentication, deviceCode, whole)
  } catch (error) {
    request.signal.throwIfAborted()
    return { error }
  }
  try {
    return await toLoginResponse(at, answer, issuedAtMs, processDeviceCodeResponse)
  } catch (error) {
    const word = isServerError(error) ? errorCodeOf(error) : ""
    if (STILL_WAITING.has(word)) return word
    throw isRepeated && isUsedCode(error) ? lostAnswerError() : error
  }
}
