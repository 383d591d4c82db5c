/**
 * `fetch` with the access token, in Node and in browsers. If a request is rejected with 401 and its
 * body can be read twice, it is sent once more with the next token, or twice if that token
 * came from another member.
 */

import { isQuorateError, withErrorMessage } from "../../core/base/errors.ts"
import { requestHeaders, type TokenToSend, wantsNewDpopProof } from "./authorization.ts"
import { endpointOf, type EndpointPauses } from "./endpoint-pauses.ts"
import { checkOrigin, type Origins } from "./origins.ts"
import { deservesLastAttempt, RejectedTokens, type AccessTokenSource } from "./rejected-tokens.ts"

/**
 * Makes a `fetch` for one session. A caller's signal ends the wait for a token and the request
 * itself, but never a refresh in progress.
 *
 * @param pauses for several functions that share them.
 */
export function fetchWith(
  session: AccessTokenSource<TokenToSend>,
  origins: Origins = null,
  pauses?: EndpointPauses,
): typeof fetch {
  const rejected = new RejectedTokens(session, pauses)
  return async (input, init = {}) => {
    checkOrigin(origins, urlOf(input), init)
    const signal = init.signal ?? (input instanceof Request ? input.signal : undefined)
    const wait = signal === undefined ? {} : { signal }
    const canRepeat = canSendAgain(input, init)
    const token = await session.getToken(wait)
    const copy = (): string | URL | Request =>
      canRepeat && input instanceof Request ? input.clone() : input
    let response = await sendWithToken(copy(), init, token)
    if (
      canRepeat &&
      wantsNewDpopProof(token, response.status, response.headers.get("www-authenticate"))
    ) {
      discardBody(response)
      response = await sendWithToken(copy(), init, token, response)
    }
    const endpoint = endpointOf(methodOf(input, init), urlOf(input))
    rejected.responded(endpoint, token.accessToken, response.status)
    const resend = async (again: typeof input, next: TokenToSend): Promise<Response> => {
      const answer = await sendWithToken(again, init, next)
      rejected.responded(endpoint, next.accessToken, answer.status)
      return answer
    }
    const replace = async (used: TokenToSend, refused: Response): Promise<TokenToSend | null> => {
      // The token is replaced even if the request can't be repeated, so that the next request is
      // not rejected as well. The caller gets the 401.
      const next = await rejected
        .replace(used.accessToken, wait, endpoint)
        .catch((error: unknown) => {
          if (canRepeat) throw withResponse(error, refused)
          return used
        })
      if (!canRepeat || next.accessToken === used.accessToken) return null
      discardBody(refused)
      return next
    }
    const second = response.status === 401 ? await replace(token, response) : null
    if (second === null) return response
    if (!deservesLastAttempt(second)) return resend(input, second)
    response = await resend(copy(), second)
    const third = response.status === 401 ? await replace(second, response) : null
    return third === null ? response : resend(input, third)
  }
}

/**
 * Frees the connection of a response that nobody will read. Doesn't wait for that: if a wrapper of
 * `fetch` has cloned the response, `cancel` resolves only when the clone is read or cancelled too.
 */
export function discardBody({ body }: Response): void {
  void body?.cancel().catch(() => {})
}

/** Returns a copy, because several callers may get the same error. */
function withResponse(error: unknown, response: Response): unknown {
  if (!isQuorateError(error)) return error
  // Not enumerable, so that a logged error doesn't show the response's URL and headers.
  const copy = withErrorMessage(error, error.message, error.hint)
  return Object.defineProperty(copy, "response", { value: response })
}

function urlOf(input: string | URL | Request): string {
  return input instanceof Request ? input.url : String(input)
}

function methodOf(input: string | URL | Request, init: RequestInit): string {
  return (init.method ?? (input instanceof Request ? input.method : "GET")).toUpperCase()
}

function sendWithToken(
  input: string | URL | Request,
  init: RequestInit,
  token: TokenToSend,
  refused?: Response,
): Promise<Response> {
  const request = input instanceof Request ? input : null
  const headers = new Headers(init.headers ?? request?.headers)
  const own = requestHeaders(token, { url: urlOf(input), method: methodOf(input, init) }, refused)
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
