/**
 * Turns what a step of a login has thrown into an error that names the step, what was asked for,
 * and what to change. Errors of oauth4webapi contain codes and tokens, so they aren't passed on.
 */

import {
  AuthorizationResponseError,
  JWT_TIMESTAMP_CHECK,
  OperationProcessingError,
  ResponseBodyError,
  UnsupportedOperationError,
  WWWAuthenticateChallengeError,
} from "oauth4webapi"

import {
  isQuorateError,
  quote,
  QuorateError,
  refusedError,
  retryableError,
  withErrorMessage,
} from "../../../core/base/errors.ts"
import { quoteUrl, shownUrl } from "../../../core/base/shown-url.ts"
import { causeOfStatus } from "../../../core/oauth/answers/http-status.ts"
import { isCauseCode } from "../../../core/oauth/cause.ts"
import { withConnectionHint } from "../../http/proxy.ts"
import { errorCodeFor, hintForErrorCode } from "../metadata.ts"
import { internalAddressHint, sentences } from "./hints.ts"

/** One request of a login, as its errors describe it. */
export interface FailingStep {
  /** Completes "at". */
  readonly name: string
  /** Completes "quorate asked". */
  readonly asked: string
  readonly issuer: string
  readonly endpoint: string | undefined
  /**
   * True if the request carried something secret apart from its URL, which the server's description
   * could repeat.
   */
  readonly hasSecrets: boolean
  /** Says what to change after this OAuth error code, or after a cause such as `http_403`. */
  readonly refusal: (word: string) => Advice
  /** Says what to do if the user hasn't finished in time. */
  readonly timeoutHint?: string | undefined
}

interface Advice {
  readonly hint: string
  readonly problem?: string | undefined
}

type ServerError = ResponseBodyError | AuthorizationResponseError

/** @throws QuorateError `DECLINED`, `TIMEOUT` or `LOGIN_FAILED`, or the signal's reason. */
export async function runStep<T>(
  step: FailingStep,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work()
  } catch (error) {
    signal.throwIfAborted()
    throw stepError(step, error)
  }
}

export function stepError(step: FailingStep, error: unknown): QuorateError {
  if (isQuorateError(error)) {
    if (error.code !== "LOGIN_FAILED") return error
    return withErrorMessage(error, `${error.message}, at ${step.name}`, error.hint)
  }
  if (isServerError(error)) return refusal(step, error)
  const status = statusIn(error)
  if (status !== null && status >= 400) return refusalWithoutCode(step, status)
  const word = errorCodeOf(error)
  if (word === JWT_TIMESTAMP_CHECK) {
    const message = `the ID token isn't valid at the time of this computer's clock (${word})`
    return refusedError(
      "LOGIN_FAILED",
      message,
      "Correct the clock and its time zone, then log in again.",
    )
  }
  if (error instanceof UnsupportedOperationError) {
    return refusedError(
      "LOGIN_FAILED",
      `the response to ${step.name} uses a feature that quorate doesn't support (${word})`,
      "Check the client's settings at the provider, such as the form of its ID tokens.",
    )
  }
  if (error instanceof OperationProcessingError) {
    return refusedError(
      "LOGIN_FAILED",
      `the response to ${step.name} doesn't match this server (${status !== null && status >= 300 ? `HTTP ${status}` : word})`,
      "Check the issuer's address and the network. Another server, a proxy or a firewall may have responded.",
    )
  }
  const message = `the login failed at ${step.name} because of a network error (${word})`
  const hint = sentences(
    hintForErrorCode(word) ?? withConnectionHint("Check the network, then log in again.", word),
    internalAddressHint(step.issuer, step.endpoint),
  )
  return new QuorateError("LOGIN_FAILED", "retryable", message, { hint, statusCause: word })
}

function refusal(step: FailingStep, error: ServerError): QuorateError {
  const word = errorCodeOf(error)
  // The description goes into the hint, because messages are logged.
  const said = step.hasSecrets || mayHaveKey(step.endpoint) ? null : descriptionOf(error)
  // Entra ID has its own code for this in the device flow.
  if (word === "access_denied" || word === "authorization_declined") {
    const hint = `quorate asked ${step.asked}. If you didn't decline that, ask the provider to allow it for your account.`
    return refusedError("DECLINED", "the login was declined at the server", sentences(said, hint))
  }
  if (word === "expired_token") return codeExpiredError(step)
  const { hint, problem } = step.refusal(word)
  const message = `the server rejected the login at ${step.name} (${word}). quorate asked ${step.asked}`
  return new QuorateError("LOGIN_FAILED", "refused", message, {
    hint: sentences(said, hint),
    problem,
    // Replace `unauthorized_client`, because as a cause in the status it means that refreshes are
    // not allowed.
    statusCause: word === "unauthorized_client" ? "client_refused" : word,
  })
}

/** Returns the HTTP status of a response that oauth4webapi couldn't read. */
function statusIn(error: unknown): number | null {
  if (error instanceof WWWAuthenticateChallengeError) return error.status
  const cause = error instanceof OperationProcessingError ? error.cause : null
  return cause instanceof Response ? cause.status : null
}

/** For an error status whose body isn't that of RFC 6749 §5.2. */
function refusalWithoutCode(step: FailingStep, status: number): QuorateError {
  const statusCause = causeOfStatus(status)
  if (status >= 500 || status === 429) return stepError(step, unavailableError(status))
  const message = `the server rejected the login at ${step.name} (HTTP ${status}). quorate asked ${step.asked}`
  // A 401 without an error code doesn't prove that the client is wrong, and a 408 is a time-out.
  const kind = status === 401 || status === 408 ? "retryable" : "refused"
  return new QuorateError("LOGIN_FAILED", kind, message, {
    ...step.refusal(statusCause),
    statusCause,
  })
}

/** The error for a 429 or a 5xx. */
export function unavailableError(status: number): QuorateError {
  const message = `the server is not available at the moment (HTTP ${status})`
  return retryableError("LOGIN_FAILED", message, "Log in again later.")
}

/** True if the URL has a part that outputs hide, such as a query. */
export function mayHaveKey(endpoint: string | undefined): boolean {
  return endpoint !== undefined && shownUrl(endpoint) !== endpoint
}

const DESCRIPTION_LENGTH_MAX = 200

/** Returns `error_description` as a sentence. Backticks would mark an option in a hint. */
function descriptionOf({ error_description: given }: ServerError): string | null {
  if (typeof given !== "string") return null
  const words = given.slice(0, 10 * DESCRIPTION_LENGTH_MAX).match(/[^\s\p{C}`]+/gu)
  if (words === null) return null
  const text = words.map((word) => (/:\/\/|\?./.test(word) ? shownUrl(word) : word)).join(" ")
  return `The server says ${quote(text.replace(/(?<!\.)\.$/, ""), DESCRIPTION_LENGTH_MAX)}.`
}

const ISSUER_LENGTH_MAX = 256

/**
 * The error for a redirect with another `iss` (RFC 9207 §2.4). The user may have mistyped the
 * issuer, or this may be a mix-up attack. So the hint shows only visible ASCII characters, which
 * can't imitate others.
 */
export function otherIssuerError(expected: string, named: string): QuorateError {
  const text = shownUrl(named.slice(0, 10 * ISSUER_LENGTH_MAX)).replaceAll(/[^!-~]|`/g, "?")
  return refusedError(
    "LOGIN_FAILED",
    `the issuer in the redirect is not ${quoteUrl(expected)}`,
    `The redirect names ${quote(text, ISSUER_LENGTH_MAX)}. Only if you recognise that as your provider's issuer, use it, with \`issuer\`. If you don't recognise it, tell the provider, because another server may have responded.`,
  )
}

/** The error for a device code that the user didn't enter in time. */
export function codeExpiredError({ asked, timeoutHint }: FailingStep): QuorateError {
  const message = `the code of the device flow was not used in time. quorate asked ${asked}`
  return retryableError("TIMEOUT", message, timeoutHint ?? "Log in again.")
}

export function isServerError(error: unknown): error is ServerError {
  return error instanceof ResponseBodyError || error instanceof AuthorizationResponseError
}

/** True if the error is about a response that has arrived, so that a repetition can't help. */
export function isAboutResponse(error: unknown): boolean {
  return (
    isServerError(error) ||
    error instanceof OperationProcessingError ||
    error instanceof UnsupportedOperationError
  )
}

/** Returns the server's error code, or the code of the failure. */
export function errorCodeOf(error: unknown): string {
  if (isServerError(error)) return isCauseCode(error.error) ? error.error : "unreadable"
  return errorCodeFor(error)
}
