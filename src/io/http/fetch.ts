/**
 * `fetch` with the access token, in Node and in browsers. If a request is rejected with 401 and its
 * body can be read twice, it is sent once more with the next token.
 */

import { isQuorateError, reworded } from "../../core/base/errors.ts"
import { originGuard, type Origins } from "./origins.ts"
import { RejectedTokens, type TokenGiver } from "./rejected-tokens.ts"

export interface TokenToSend {
  readonly accessToken: string
  readonly tokenType: string
}

/** The value of the `Authorization` header. */
export function authorizationOf({ accessToken, tokenType }: TokenToSend): string {
  return `${tokenType.toLowerCase() === "bearer" ? "Bearer" : tokenType} ${accessToken}`
}

export interface RequestLine {
  /** The absolute URL of the request. */
  readonly url: string
  /** @defaultValue GET */
  readonly method?: string
}

/**
 * Makes the proofs that the owner of a token sends along with it (DPoP, RFC 9449). Only tokens that
 * are bound to a key have a prover.
 */
export interface Prover {
  proof(request: Required<RequestLine> & { readonly accessToken: string }): string
  /** Remembers the nonce that this server wants in later proofs. */
  rememberNonce(url: string, headers: readonly (readonly [string, string])[]): void
}

/**
 * Marks a token's prover. The symbol is registered, because an application may contain two copies
 * of this module. `JSON.stringify` and `Object.keys` leave symbols out, so the prover is never
 * stored or sent with its token.
 */
const PROVER = Symbol.for("quorate prover")

type Bound = TokenToSend & { readonly [PROVER]?: Prover }

export function bound<T extends TokenToSend>(token: T, prover: Prover): T {
  return { ...token, [PROVER]: prover }
}

export function isBound(token: TokenToSend): boolean {
  return (token as Bound)[PROVER] !== undefined
}

/**
 * Returns the headers that authorize one request: `authorization`, and `dpop` if the token is
 * sender-constrained. Call this for each request, because a DPoP proof is valid only once.
 *
 * @param answer the API's response to the same request, if it rejected the proof. It contains the
 *   nonce to use.
 */
export function requestHeaders(
  token: TokenToSend,
  { method = "GET", url }: RequestLine,
  answer?: { readonly headers: Iterable<readonly [string, string]> },
): Record<string, string> {
  const { [PROVER]: prover, accessToken } = token as Bound
  const authorization = authorizationOf(token)
  if (prover === undefined) return { authorization }
  if (answer !== undefined) prover.rememberNonce(url, [...answer.headers])
  return { authorization, dpop: prover.proof({ url, method, accessToken }) }
}

/**
 * True if the server accepts the token but wants another proof, so that the same request may
 * succeed the second time.
 */
export function wantsProof(token: TokenToSend, status: number, challenge: string | null): boolean {
  return (
    isBound(token) && status === 401 && /use_dpop_nonce|invalid_dpop_proof/.test(challenge ?? "")
  )
}

/**
 * Makes a `fetch` for one session. A caller's signal ends the wait for a token and the request
 * itself, but never a refresh in progress.
 */
export function fetchWith(session: TokenGiver<TokenToSend>, origins: Origins = null): typeof fetch {
  const rejected = new RejectedTokens(session)
  const checkOrigin = originGuard(origins)
  return async (input, init = {}) => {
    checkOrigin(urlOf(input), init)
    const signal = init.signal ?? (input instanceof Request ? input.signal : undefined)
    const wait = signal === undefined ? {} : { signal }
    const canRepeat = canSendAgain(input, init)
    const token = await session.getToken(wait)
    const copy = (): string | URL | Request =>
      canRepeat && input instanceof Request ? input.clone() : input
    let response = await sendWithToken(copy(), init, token)
    if (canRepeat && wantsProof(token, response.status, response.headers.get("www-authenticate"))) {
      await response.body?.cancel()
      response = await sendWithToken(copy(), init, token, response)
    }
    if (response.status !== 401) return response
    const renewed = rejected.replace(token.accessToken, wait)
    // The token is replaced even if the request can't be repeated, so that the next request is not
    // rejected as well. The caller gets the 401.
    const next = await renewed.catch((error: unknown) => {
      if (canRepeat) throw withResponse(error, response)
      return token
    })
    if (!canRepeat || next.accessToken === token.accessToken) return response
    await response.body?.cancel()
    return sendWithToken(input, init, next)
  }
}

/** Returns a copy, because several callers may get the same error. */
function withResponse(error: unknown, response: Response): unknown {
  if (!isQuorateError(error)) return error
  // Not enumerable, so that a logged error doesn't show the response's URL and headers.
  const copy = reworded(error, error.message, error.hint)
  return Object.defineProperty(copy, "response", { value: response })
}

function urlOf(input: string | URL | Request): string {
  return input instanceof Request ? input.url : String(input)
}

function sendWithToken(
  input: string | URL | Request,
  init: RequestInit,
  token: TokenToSend,
  refused?: Response,
): Promise<Response> {
  const request = input instanceof Request ? input : null
  const headers = new Headers(init.headers ?? request?.headers)
  const method = (init.method ?? request?.method ?? "GET").toUpperCase()
  const own = requestHeaders(token, { url: urlOf(input), method }, refused)
  for (const [name, value] of Object.entries(own)) headers.set(name, value)
  return fetch(input, { ...init, headers })
}

function canSendAgain(input: string | URL | Request, init: RequestInit): boolean {
  const body = init.body ?? null
  if (body !== null) return !isReadOnce(body)
  return !(input instanceof Request) || !input.bodyUsed
}

/**
 * True for any kind of stream, because a stream can be read only once. Any other body can be sent
 * twice.
 */
export function isReadOnce(body: unknown): boolean {
  if (typeof body !== "object" || body === null) return false
  return Symbol.asyncIterator in body || "pipe" in body
}
