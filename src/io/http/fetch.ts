/**
 * `fetch` with the access token, in Node and in browsers. If a request is rejected with 401 and its
 * body can be read twice, it is sent again as `rejected-tokens.ts` describes.
 */

import { isQuorateError, withErrorMessage } from "../../core/base/errors.ts"
import { requestHeaders, type TokenToSend } from "./authorization.ts"
import { endpointOf, type EndpointPauses } from "./endpoint-pauses.ts"
import { checkOrigin, type Origins } from "./origins.ts"
import { type Attempt, RejectedTokens, type AccessTokenSource } from "./rejected-tokens.ts"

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
    const send = async (next: TokenToSend, refused?: Response): Promise<Attempt<Response>> => {
      const copy = canRepeat && input instanceof Request ? input.clone() : input
      return attemptOf(await sendWithToken(copy, init, next, refused))
    }
    return rejected.resend(token, await send(token), {
      endpoint: endpointOf(methodOf(input, init), urlOf(input)),
      send,
      mayRepeat: () => canRepeat,
      wait,
      onError: (error, response) => {
        if (canRepeat) throw withResponse(error, response)
      },
    })
  }
}

export function attemptOf(response: Response): Attempt<Response> {
  const { headers, status } = response
  // Doesn't wait: if a wrapper of `fetch` has cloned the response, `cancel` resolves only when the
  // clone is read or cancelled too.
  const discard = (): void => void response.body?.cancel().catch(() => {})
  return { response, status, challenge: headers.get("www-authenticate"), discard }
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
