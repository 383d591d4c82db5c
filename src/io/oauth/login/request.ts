/**
 * Sends the requests of a login, and converts the responses to the standard form (RFC 6749 §5, RFC
 * 8628 §3.2), because some servers have their own dialect. If the response comes from a proxy or a
 * rate limiter, the result is an error after which the login can be repeated. `errors.ts` decides
 * what the other answers mean.
 */

import type { CustomFetchOptions } from "oauth4webapi"
import { meaningOfStatus } from "../../../core/oauth/answers/http-status.ts"
import {
  decodeResponseText,
  normalizeTokenResponse,
} from "../../../core/oauth/answers/response-fields.ts"
import { type JsonObject, asObjectOrEmpty, parseBody, parseJson } from "../../../core/oauth/json.ts"
import { serverNowMs } from "../../../core/oauth/answers/headers.ts"
import type { SigningKey, RequestFormat } from "../../../core/oauth/types.ts"
import {
  formAsJson,
  formatHeaders,
  formatsFor,
  mayRejectEncoding,
} from "../../../core/oauth/request-format.ts"
import { ProofSigner } from "../proofs.ts"
import { TOKEN_BODY_BYTES_MAX } from "../../http/read-response.ts"
import { sendSmallRequest } from "../../http/small-request.ts"
import { unavailableError } from "./errors.ts"

type Options = CustomFetchOptions<"POST", URLSearchParams> & {
  readonly format?: RequestFormat | undefined
  /** Called with the server's original status. */
  readonly onStatus?: (status: number) => void
}

/**
 * @param onHeaders called with the server's original headers.
 * @throws QuorateError `LOGIN_FAILED` (retryable) if the server is busy or has failed, or the
 *   connection's error.
 */
export async function send(
  url: string,
  { body: form, format, headers: extra, onStatus, signal }: Options,
  onHeaders?: (headers: readonly [string, string][]) => void,
): Promise<Response> {
  const content = format?.encoding === "json" ? { json: formAsJson([...form]) } : { form }
  const sent = formatHeaders(extra, format)
  const bytesMax = TOKEN_BODY_BYTES_MAX
  const response = await sendSmallRequest(url, sent, signal, { ...content, bytesMax })
  const { headers, status } = response
  onStatus?.(status)
  onHeaders?.([...headers])
  const text = decodeResponseText(new Uint8Array(await response.arrayBuffer()))
  const meaning = meaningOfStatus(status)
  if (meaning === "busy" || meaning === "server-failed") throw unavailableError(status)
  const body = parseBody(text) ?? {}
  const error = errorCodeIn(response, text, body["error"])
  // Correct the status too, because GitHub sends errors with status 200.
  if (error !== null) {
    return Response.json({ ...body, error }, { status: status === 200 ? 400 : status })
  }
  // Add the standard name of this field, because Google uses the name from an early draft.
  const page = body["verification_url"]
  if (page !== undefined) return Response.json({ verification_uri: page, ...body }, { status })
  const tokens = response.ok
    ? normalizeTokenResponse(text, serverNowMs([...headers], Date.now()))
    : null
  // These headers tell the server's time, and whether it comes from a cache.
  const times = [...headers].filter(([name]) => name === "date" || name === "age")
  if (tokens !== null) return Response.json(tokens, { status, headers: times })
  // Drop all other headers. If oauth4webapi finds the header `WWW-Authenticate`, it doesn't read
  // the body.
  const type = headers.get("content-type") ?? ""
  return new Response(text === "" ? null : text, { headers: { "content-type": type }, status })
}

/**
 * Returns a function that sends a login's requests with a proof of the key to which the tokens will
 * be bound (RFC 9449 §5, §10.1).
 */
export function createDpopSender(key: SigningKey): typeof send {
  const signer = new ProofSigner(key)
  return async (url, options) => {
    const attempt = (): Promise<Response> => {
      const headers = { ...options.headers, dpop: signer.proof({ url, method: "POST" }) }
      return send(url, { ...options, headers }, (received) => signer.rememberNonce(url, received))
    }
    const answer = await attempt()
    const { error } = await peekJsonBody(answer)
    // Try again, because the response contained the nonce and the time that the server wants. The
    // login's code is still unused (RFC 9449 §8).
    return error === "use_dpop_nonce" || error === "invalid_dpop_proof" ? attempt() : answer
  }
}

/** Errors that show that the server has read the parameters. */
const UNDERSTOOD: ReadonlySet<unknown> = new Set([
  "invalid_scope",
  "invalid_target",
  "access_denied",
])

/** Returns a function that sends a login's requests in the provider's format. */
export function createFormatSender(
  sender: typeof send,
  format: RequestFormat | undefined,
): typeof send {
  return async (url, options) => {
    const [first, second] = formatsFor(
      options.body.has("grant_type") ? "token" : "auxiliary",
      format,
    )
    let status = 0
    const answer = sender(url, { ...options, format: first, onStatus: (one) => (status = one) })
    if (second === undefined) return answer
    const { error } = await answer.then(peekJsonBody, (): JsonObject => ({}))
    if (!mayRejectEncoding(status) || UNDERSTOOD.has(error)) return answer
    const repeated = await sender(url, { ...options, format: second })
    // If the server reads only forms, its first response has the real reason.
    const isUnread =
      repeated.status === 415 || (await peekJsonBody(repeated))["error"] === "invalid_request"
    return isUnread && status !== 415 ? answer : repeated
  }
}

/** Returns the fields of a response in JSON. The response can still be read by others. */
export async function peekJsonBody(answer: Response): Promise<JsonObject> {
  return asObjectOrEmpty(parseJson(await answer.clone().text()))
}

/**
 * Returns the response's error code. If a 401 names a way to authenticate, it means
 * `invalid_client`, even if the body doesn't say so (RFC 6749 §5.2). A page with such a header
 * can come from a proxy.
 */
function errorCodeIn({ headers, status }: Response, text: string, field: unknown): string | null {
  if (typeof field === "string" && field !== "") return field
  const isChallenge = status === 401 && headers.has("www-authenticate") && !/^\s*</.test(text)
  return isChallenge ? "invalid_client" : null
}
