/**
 * Interceptors for axios 1. Every request of an instance to the named origins carries the token. If
 * a request is rejected with 401, it is sent again with the next token.
 */

import type {
  AxiosError,
  AxiosInstance,
  AxiosRequestHeaders,
  AxiosResponse,
  InternalAxiosRequestConfig,
} from "axios"

import { authorizationHeaderValue, requestHeaders, type TokenToSend } from "#http/authorization"
import { type Endpoint, endpointOf, PAGE_ORIGIN } from "#http/endpoint-pauses"
import { isReadOnce } from "#http/fetch"
import { ANY_HTTPS_ORIGIN, includesOrigin } from "#http/origins"
import { type Attempt, RejectedTokens } from "#http/rejected-tokens"
import { oldPackageError, usageError } from "#base/errors"
import { quoteUrl } from "#base/shown-url"
import type { Session } from "#api/types"

export interface AttachOptions {
  /**
   * The origins that receive the token, such as `https://api.example.com`. Paths are ignored. The
   * entry `https://*` stands for every HTTPS origin.
   *
   * @defaultValue the origin of the instance's `baseURL`. Without one, requests fail with `USAGE`
   */
  readonly origins?: readonly (string | URL)[] | undefined
}

/**
 * Makes `instance` send the session's token to `options.origins`, or to the origin of its
 * `baseURL`. Call this before you add response interceptors, so that they see only one response for
 * each request.
 *
 * @returns a function that removes the interceptors.
 * @throws QuorateError `INVALID_OPTIONS` for an invalid origin.
 */
export function attachSession(
  instance: AxiosInstance,
  session: Pick<Session, "getToken">,
  { origins }: AttachOptions = {},
): () => void {
  const given = origins === undefined ? null : originsFrom(origins)
  const { request, response } = instance.interceptors
  const rejected = new RejectedTokens(session)
  /**
   * The requests that carry the session's token, by their headers. A 401 for any other request is
   * about other credentials.
   */
  const signed = new WeakMap<AxiosRequestHeaders, TokenToSend>()
  const signing = request.use(async (config) => {
    const { headers } = config
    if (!("set" in headers)) throw oldPackageError("axios", "1")
    // The request's own `baseURL` doesn't count, because it may lead anywhere.
    const known = given ?? originsOfBase(instance.defaults.baseURL)
    if (!includesOrigin(known, originOf(instance.getUri(config)))) return config
    const token = await session.getToken(waitOf(config))
    sign(instance, config, token)
    keepTokenWithin(known, config)
    signed.set(headers, token)
    return config
  })
  const tokenIn = ({ headers }: InternalAxiosRequestConfig): TokenToSend | undefined => {
    const token = signed.get(headers)
    // One of the application's interceptors may have set other credentials since.
    return token && headers.get("Authorization") === authorizationHeaderValue(token)
      ? token
      : undefined
  }
  const endpointIn = (config: InternalAxiosRequestConfig): Endpoint =>
    endpointOf(config.method, instance.getUri(config))
  const report = (answer: AxiosResponse): AxiosResponse => {
    // An interceptor that was added earlier may have replaced the response with its data.
    const { config, status = 0 } = (answer as Partial<AxiosResponse> | null | undefined) ?? {}
    const token = config && tokenIn(config)
    if (config && token) rejected.responded(endpointIn(config), token.accessToken, status)
    return answer
  }
  const renewing = response.use(report, async (error: AxiosError): Promise<AxiosResponse> => {
    const { config } = error
    const refused = config && tokenIn(config)
    if (config === undefined || refused === undefined) throw error
    const send = (token: TokenToSend, last?: Settled): Promise<Attempt<Settled>> => {
      sign(instance, config, token, last && { headers: pairsOf(last.answer.headers) })
      // Use an instance with the same settings but no interceptors, so that the application's
      // interceptors see the request and its response only once.
      return instance.create().request(config).then(attemptOf, failedAttemptOf)
    }
    const { answer, failure } = await rejected.resend(refused, failedAttemptOf(error), {
      endpoint: endpointIn(config),
      send,
      mayRepeat: () => !isReadOnce(config.data),
      wait: waitOf(config),
    })
    if (failure !== undefined) throw failure
    return answer
  })
  return () => {
    request.eject(signing)
    response.eject(renewing)
  }
}

/** A response, and the error that axios has thrown for its status. */
interface Settled {
  readonly answer: AxiosResponse
  readonly failure: AxiosError | undefined
}

function attemptOf(answer: AxiosResponse, failure?: AxiosError): Attempt<Settled> {
  // A custom adapter may give no headers.
  const { headers = {}, status } = answer as Partial<AxiosResponse> & { readonly status: number }
  return { response: { answer, failure }, status, challenge: challengeOf(headers) }
}

/** @throws the error if it has no response. */
function failedAttemptOf(error: AxiosError): Attempt<Settled> {
  if (error.response === undefined) throw error
  return attemptOf(error.response, error)
}

type LastAnswer = Parameters<typeof requestHeaders>[2]

function sign(
  instance: AxiosInstance,
  config: InternalAxiosRequestConfig,
  token: TokenToSend,
  answer?: LastAnswer,
): void {
  const url = URL.parse(instance.getUri(config), PAGE_ORIGIN)?.href ?? ""
  const line = { url, method: (config.method ?? "get").toUpperCase() }
  for (const [name, value] of Object.entries(requestHeaders(token, line, answer)))
    config.headers.set(name, value)
}

function challengeOf(headers: AxiosResponse["headers"]): string | null {
  return pairsOf(headers).find(([name]) => name.toLowerCase() === "www-authenticate")?.[1] ?? null
}

function pairsOf(headers: AxiosResponse["headers"]): readonly (readonly [string, string])[] {
  return Object.entries(headers).map(([name, value]) => [name, String(value)] as const)
}

/** In Node, axios would pass the token on with a redirect to a subdomain. */
function keepTokenWithin(origins: ReadonlySet<string>, config: InternalAxiosRequestConfig): void {
  const { beforeRedirect } = config
  config.beforeRedirect = (next, ...details) => {
    const { headers, href } = next as { headers: Record<string, unknown>; href: string }
    if (!includesOrigin(origins, originOf(href))) {
      for (const name of Object.keys(headers))
        if (/^(authorization|dpop)$/i.test(name)) delete headers[name]
    }
    beforeRedirect?.(next, ...details)
  }
}

function originOf(url: string): string {
  return URL.parse(url, PAGE_ORIGIN)?.origin ?? ""
}

function originsOfBase(baseURL: string | undefined): ReadonlySet<string> {
  if (baseURL !== undefined) return new Set([originOf(baseURL)])
  throw usageError(
    "USAGE",
    "no origin may get the access token, because the axios instance has no `baseURL`",
    'name your API in the options of attachSession: `origins: ["https://api.example.com"]`',
  )
}

function originsFrom(given: readonly (string | URL)[]): ReadonlySet<string> {
  const origins = new Set(given.map(checkedOrigin))
  const { location } = globalThis as { readonly location?: { readonly origin: string } }
  if (location !== undefined && origins.has(location.origin)) origins.add(PAGE_ORIGIN)
  return origins
}

function checkedOrigin(given: string | URL): string {
  if (given === ANY_HTTPS_ORIGIN) return given
  const url = URL.parse(String(given))
  if (url?.protocol === "https:" || url?.protocol === "http:") return url.origin
  const message = `origins: ${quoteUrl(String(given))} is not an origin; use the form https://api.example.com`
  throw usageError("INVALID_OPTIONS", message)
}

/** If a request is cancelled, it stops waiting for a token. */
function waitOf({ signal }: InternalAxiosRequestConfig): { readonly signal?: AbortSignal } {
  return signal instanceof AbortSignal ? { signal } : {}
}
