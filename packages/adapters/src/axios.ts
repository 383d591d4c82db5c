/**
 * Interceptors for axios 1. Every request of an instance to the named origins carries the token. If
 * a request is rejected with 401, it is sent once more with the next token.
 */

import type {
  AxiosError,
  AxiosInstance,
  AxiosRequestHeaders,
  AxiosResponse,
  AxiosStatic,
  InternalAxiosRequestConfig,
} from "axios"

import {
  authorizationHeaderValue,
  requestHeaders,
  type TokenToSend,
  wantsNewDpopProof,
} from "#http/authorization"
import { isReadOnce } from "#http/fetch"
import { deservesLastAttempt, RejectedTokens } from "#http/rejected-tokens"
import { oldPackageError, quote, usageError } from "#base/errors"
import type { Session } from "#api/types"

export interface AttachOptions {
  /**
   * The origins that receive the token, such as `https://api.example.com`. Paths are ignored.
   *
   * @defaultValue the origin of the instance's `baseURL`. With neither `origins` nor `baseURL`,
   * every host receives the token; that is deprecated, and prints a warning.
   */
  readonly origins?: readonly (string | URL)[] | undefined
}

/** Stands for the page's own origin, which URLs without a host belong to. */
const PAGE = "https://page.invalid"

/**
 * @deprecated The global `axios` can call any host, and each would receive the token. List the
 * intended hosts: `{ origins: ["https://api.example.com"] }`.
 */
export function attachSession(
  instance: AxiosStatic,
  session: Pick<Session, "getToken">,
  options?: { readonly origins?: undefined },
): () => void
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
  options?: AttachOptions,
): () => void
export function attachSession(
  instance: AxiosInstance,
  session: Pick<Session, "getToken">,
  { origins }: AttachOptions = {},
): () => void {
  const given = origins === undefined ? null : originsFrom(origins)
  let isWarned = false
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
    const { baseURL } = instance.defaults
    const known = given ?? (baseURL === undefined ? null : new Set([originOf(baseURL)]))
    if (known === null && !isWarned) {
      isWarned = true
      warnOfEveryHost()
    }
    if (known !== null && !known.has(originOf(instance.getUri(config)))) return config
    const token = await session.getToken(waitOf(config))
    sign(instance, config, token)
    signed.set(headers, token)
    return config
  })
  const renewing = response.use(undefined, async (error: AxiosError): Promise<AxiosResponse> => {
    const { config } = error
    if (config === undefined || error.response?.status !== 401) throw error
    const refused = signed.get(config.headers)
    // One of the application's interceptors may have set other credentials since.
    if (
      refused === undefined ||
      config.headers.get("Authorization") !== authorizationHeaderValue(refused)
    )
      throw error
    const { headers, status } = error.response
    // Use an instance with the same settings but no interceptors, so that the application's
    // interceptors see the request and its response only once.
    const again = (): Promise<AxiosResponse> => instance.create().request(config)
    if (!isReadOnce(config.data) && wantsNewDpopProof(refused, status, challengeOf(headers))) {
      sign(instance, config, refused, { headers: pairsOf(headers) })
      return again()
    }
    const next = await rejected.replace(refused.accessToken, waitOf(config))
    if (next.accessToken === refused.accessToken || isReadOnce(config.data)) throw error
    sign(instance, config, next)
    try {
      return await again()
    } catch (second) {
      const isRefused = (second as AxiosError).response?.status === 401
      if (!isRefused || !deservesLastAttempt(next)) throw second
      const last = await rejected.replace(next.accessToken, waitOf(config))
      if (last.accessToken === next.accessToken) throw second
      sign(instance, config, last)
      return again()
    }
  })
  return () => {
    request.eject(signing)
    response.eject(renewing)
  }
}

type LastAnswer = Parameters<typeof requestHeaders>[2]

function sign(
  instance: AxiosInstance,
  config: InternalAxiosRequestConfig,
  token: TokenToSend,
  answer?: LastAnswer,
): void {
  const url = URL.parse(instance.getUri(config), PAGE)?.href ?? ""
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

function originOf(url: string): string | undefined {
  return URL.parse(url, PAGE)?.origin
}

function originsFrom(given: readonly (string | URL)[]): ReadonlySet<string | undefined> {
  const origins = new Set(given.map(checkedOrigin))
  const { location } = globalThis as { readonly location?: { readonly origin: string } }
  if (location !== undefined && origins.has(location.origin)) origins.add(PAGE)
  return origins
}

function checkedOrigin(given: string | URL): string {
  const url = URL.parse(String(given))
  if (url?.protocol === "https:" || url?.protocol === "http:") return url.origin
  const message = `origins: ${quote(String(given))} is not an origin; use the form https://api.example.com`
  throw usageError("INVALID_OPTIONS", message)
}

/** Warns once for each instance. Web pages can't print such warnings. */
function warnOfEveryHost(): void {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> }
  process?.emitWarning?.(
    "an axios instance without baseURL sends the access token to every host that " +
      "it calls, which is deprecated; list the allowed origins: " +
      'attachSession(instance, session, { origins: ["https://api.example.com"] })',
    { type: "QuorateWarning", code: "QUORATE_AXIOS_ORIGINS" },
  )
}

/** If a request is cancelled, it stops waiting for a token. */
function waitOf({ signal }: InternalAxiosRequestConfig): { readonly signal?: AbortSignal } {
  return signal instanceof AbortSignal ? { signal } : {}
}
