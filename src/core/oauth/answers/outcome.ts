/**
 * Decides what a server's response means for the refresh token that was sent: replaced, still
 * valid, rejected, or unknown. What to do then is decided in `core/refresh`. Every input gives an
 * outcome, and every cause is one of quorate's own words, never text that a server sent.
 *
 * Two rules matter most. A 200 means that the old token has been used, so we keep whatever can be
 * read of the new pair. And only two things prove that a token is unused: a failure before the
 * first byte was sent, and a response which shows that the server did not process the request.
 */

import { decodeResponseText, findFields, hasToken } from "./response-fields.ts"
import { isCauseCode } from "../cause.ts"
import { findError, isErrorBody } from "./dialects.ts"
import {
  causeOfStatus,
  GATEWAY_TIMEOUT_CAUSE,
  isUndeliveredResponse,
  meaningOfStatus,
  RETRY_DELAY_MS_DEFAULT,
} from "./http-status.ts"
import { fieldFinder, isJsonObject, type JsonObject, parseJson } from "../json.ts"
import {
  BOT_CHALLENGE_CAUSE,
  isBotChallenge,
  retryAfterMs,
  retryDelayMs,
  serverNowMs,
  firstHeaderValue,
} from "./headers.ts"
import { salvageFields } from "./salvage.ts"
import { fitsInLogEntry, readTokens } from "./tokens.ts"
import { EMPTY_400_ISSUER_PATTERN } from "../servers/refusals.ts"
import type { Exchange, Outcome, RefusalReason } from "../types.ts"

const UNSENDABLE = /^(?:INVALID_URL|INSECURE_URL|ERR_INVALID_[A-Z_]+)$/
/** The server behind a proxy may be restarting. The usual backoff soon exceeds this delay. */
export const UNREACHABLE_RETRY_MS = 1_000
/** A proxy that rejects a password may lock the account after a few attempts. */
const PROXY_LOGIN_DELAY_MS = 300_000
/** After a rejection that says nothing against the refresh token. */
const REFUSED_DELAY_MS = 3_600_000
/** By then the other request for the same token has completed. */
const CONFLICT_DELAY_MS = 1_000

/**
 * Never throws, whatever the bytes are.
 *
 * @param isCorrect - true if the response passes every check of the standards (RFC 6749 §5.1, OIDC
 *   Core §3.1.3.7). Only the ID token of a 200 depends on it. The new tokens are kept in any case.
 * @param address - the server's issuer or token endpoint. @defaultValue an unknown server
 */
export function classify(exchange: Exchange, isCorrect: boolean, address = ""): Outcome {
  const { response } = exchange
  if (response === null) return classifyFailure(exchange)
  const text = decodeResponseText(response.body)
  const answer = { address, exchange, response, text }
  if (isBotChallenge(response.headers) && !hasToken(findFields(text, response.complete).fields))
    return refusedUnused(answer, "place", BOT_CHALLENGE_CAUSE)
  return response.status >= 200 && response.status < 300
    ? classifySuccess(answer, isCorrect)
    : classifyRefusal(answer)
}

interface Answer {
  readonly address: string
  readonly exchange: Exchange
  readonly response: NonNullable<Exchange["response"]>
  readonly text: string
}

/** There is no response, so everything depends on whether a byte may have been sent. */
function classifyFailure({ failure }: Exchange): Outcome {
  const phase = failure?.phase ?? "response"
  const cause = failureCode(failure)
  switch (phase) {
    case "prepare":
      // The same request would always fail, because its address isn't valid or a header can't be
      // sent.
      return UNSENDABLE.test(cause) ? { type: "misconfigured", cause } : { type: "unspent", cause }
    case "dns":
    case "connect":
    case "tls":
    case "claim":
      return { type: "unspent", cause }
    // The server may have needed only a part of the request, and the operating system doesn't say
    // what it delivered.
    case "send":
    case "response":
      return { type: "in-doubt", spent: false, cause }
  }
}

function failureCode(failure: Exchange["failure"]): string {
  const code = failure?.code ?? ""
  return /^[A-Z]/.test(code) && isCauseCode(code) ? code : "no_response"
}

function classifySuccess(answer: Answer, isCorrect: boolean): Outcome {
  const { exchange, response, text } = answer
  const json = parseJson(text)
  const body = isJsonObject(json) ? json : null
  const { isWhole, fields } = findFields(text, response.complete)
  // An error response may echo the rejected refresh token.
  const isRefusal = [body ?? {}, fields].some(isErrorBody)
  if (isRefusal && fieldFinder(fields)("access_token").length === 0) {
    return classifyRefusal(answer)
  }
  if (hasToken(fields)) {
    return granted(fields, exchange, { isWhole, isCorrect })
  }
  if (findError(text, response.headers) !== null) return classifyRefusal(answer)
  if (isMarkup(answer)) return { type: "in-doubt", spent: false, cause: "captive_portal" }
  return { type: "in-doubt", spent: true, cause: lossCode(exchange, text, body) }
}

function granted(
  fields: JsonObject,
  exchange: Exchange,
  { isCorrect, isWhole }: { readonly isCorrect: boolean; readonly isWhole: boolean },
): Outcome {
  const nowMs = serverNowMs(exchange.response?.headers ?? [], exchange.startedAtMs)
  const { tokens, hasAccessToken } = readTokens(fields, nowMs)
  // The rest of the text may have contained a new refresh token.
  if (tokens.refreshToken === null && (!isWhole || !hasAccessToken)) {
    return { type: "in-doubt", spent: true, cause: lossCode(exchange, "?", fields) }
  }
  // Anything else that is too long is left out when the pair is prepared for the log
  // (member/state/access-box.ts).
  if (!fitsInLogEntry(tokens.refreshToken)) {
    return { type: "in-doubt", spent: true, cause: "refresh_token_too_long" }
  }
  // An ID token that wasn't checked doesn't prove which account it is.
  const isChecked = isCorrect && isWhole
  const subject = isChecked ? tokens.subject : null
  // If a new token has already expired, the server has made a mistake, so the lifetime counts as
  // unknown.
  const isEnded = tokens.accessToken !== "" && tokens.expiresInSeconds === 0
  const expiresInSeconds = isEnded ? null : tokens.expiresInSeconds
  const { idToken, ...others } = tokens
  const checked = isChecked && idToken !== undefined ? { idToken } : {}
  return { type: "granted", tokens: { ...others, ...checked, expiresInSeconds, subject } }
}

function lossCode(exchange: Exchange, text: string, body: JsonObject | null): string {
  if (exchange.failure?.code.endsWith("TOO_LARGE") === true) return "response_too_large"
  if (exchange.response?.complete === false) return "body_cut"
  if (text.trim() === "") return "empty_body"
  return body === null ? "not_json" : "no_token"
}

/** Handles a status that isn't a success, and a success whose body says otherwise. */
function classifyRefusal(answer: Answer): Outcome {
  const { exchange, response, text } = answer
  const { complete, headers, status } = response
  const error = findError(complete ? text : JSON.stringify(salvageFields(text)), headers)
  const cause = status === 504 ? GATEWAY_TIMEOUT_CAUSE : (error?.code ?? causeOfStatus(status))
  const askedMs = retryAfterMs(headers, exchange.finishedAtMs)
  // After a 5xx we don't know how far the request got, unless the response shows it. A 503 with
  // Retry-After means that the server didn't handle the request (RFC 9110 §15.6.4), and some
  // proxies say that they couldn't reach the server. Since the response has arrived, no new pair is
  // in flight.
  const isNotReached = isUndeliveredResponse(status, text)
  const later = (maybeSpent: boolean, unsaidMs: number): Outcome => {
    const isUnhandled = status < 500 || isNotReached || (status === 503 && askedMs !== null)
    const delayMs = retryDelayMs(headers, exchange.finishedAtMs) ?? unsaidMs
    return { type: "retry-later", delayMs, maybeSpent: maybeSpent || !isUnhandled, cause }
  }
  // A rate limit or a maintenance page counts more than any error that the body names.
  if (isNotReached || meaningOfStatus(status) === "busy")
    return later(false, RETRY_DELAY_MS_DEFAULT)
  if (error === null) return classifyStatus(answer, later)
  // Auth0 responds like this to a wrong client secret. Other servers send this code without a 401,
  // when the owner of the account said no.
  if (status === 401 && error.code === "access_denied") {
    return { type: "misconfigured", cause: "invalid_client" }
  }
  const { kind } = error
  switch (kind) {
    case "place":
    case "early":
    case "unclear":
      return outcomeOfRefusal(status, refusedUnused(answer, kind, cause))
    case "user":
      return outcomeOfRefusal(status, refusedUnused(answer, "unclear", cause))
    case "dead":
      return outcomeOfRefusal(status, { type: "rejected", cause })
    case "conflict":
      return later(false, CONFLICT_DELAY_MS)
    case "throttled":
      return later(false, RETRY_DELAY_MS_DEFAULT)
    case "unavailable":
      return later(true, RETRY_DELAY_MS_DEFAULT)
    case "target":
      return outcomeOfRefusal(status, { type: "in-doubt", spent: true, cause })
    case "unsupported":
    case "client":
    case "grant":
    case "request":
      return outcomeOfRefusal(status, { type: "misconfigured", cause })
    case "server":
      return { type: "in-doubt", spent: false, cause }
  }
}

/**
 * The refresh token is still as good as before. `core/refresh/planner/refusals.ts` decides when the
 * next attempt is made.
 */
function refusedUnused(
  { exchange, response }: Answer,
  refusal: RefusalReason,
  cause: string,
): Outcome & { readonly cause: string } {
  const askedMs = retryAfterMs(response.headers, exchange.finishedAtMs)
  return {
    type: "retry-later",
    delayMs: Math.max(REFUSED_DELAY_MS, askedMs ?? 0),
    maybeSpent: false,
    cause,
    refusal,
    ...(askedMs !== null && { askedMs }),
  }
}

/**
 * With a 5xx, a known code proves nothing: a gateway may repeat it, or the server may have failed
 * after it had used the token. A working login must not be declared dead because a server fails or
 * only redirects.
 */
function outcomeOfRefusal(status: number, outcome: Outcome & { readonly cause: string }): Outcome {
  const isUnproven = ["server-failed", "redirected", "misunderstood"].includes(
    meaningOfStatus(status),
  )
  return isUnproven ? { type: "in-doubt", spent: false, cause: outcome.cause } : outcome
}

/** The body says nothing that we know, so only the status counts. */
function classifyStatus(
  answer: Answer,
  later: (maybeSpent: boolean, unsaidMs: number) => Outcome,
): Outcome {
  const { address, response, text } = answer
  const { complete, headers, status } = response
  const cause = causeOfStatus(status)
  const meaning = meaningOfStatus(status)
  if (meaning === "conflict") return later(false, CONFLICT_DELAY_MS)
  // A firewall that denies this device would deny its resend too, so another device must try.
  if (meaning === "forbidden" && complete) return refusedUnused(answer, "place", cause)
  // Any other web page didn't come from the token endpoint itself, but from a login portal or a
  // proxy. A rejection that was truncated proves nothing either.
  if (!isMarkup(answer) && complete) {
    if (status === 401 && headers.some(([name]) => name === "www-authenticate")) {
      return { type: "misconfigured", cause: "invalid_client" }
    }
    if (status === 400 && text === "" && EMPTY_400_ISSUER_PATTERN.test(address))
      return { type: "rejected", cause }
    // Some servers reject requests with a non-standard status. Their JSON shows that it is a
    // rejection. A 407 always comes from the proxy.
    const isOdd = status >= 400 && status < 500 && status !== 407
    const isRefusal = isOdd && isJsonObject(parseJson(text))
    if (meaning === "refused" || isRefusal) return refusedUnused(answer, "unclear", cause)
    if (status === 407) return later(false, PROXY_LOGIN_DELAY_MS)
    if (meaning === "not-there") return later(false, UNREACHABLE_RETRY_MS)
  }
  return { type: "in-doubt", spent: false, cause }
}

function isMarkup({ response, text }: Answer): boolean {
  const type = firstHeaderValue(response.headers, "content-type") ?? ""
  return text.trim() !== "" && (/html/i.test(type) || /^\s*</.test(text))
}
