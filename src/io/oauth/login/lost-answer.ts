/**
 * Repeats a login's token request if the response was lost. The server may already have issued
 * tokens. Then it either answers the repeated request with new ones, or rejects the code because it
 * was used, and revokes the tokens (RFC 6749 §4.1.2).
 */

import { setTimeout as sleep } from "node:timers/promises"
import { type QuorateError, retryableError } from "../../../core/base/errors.ts"
import { errorCodeOf, isAboutResponse, isServerError } from "./errors.ts"
import { CODE_EXCHANGE_TIMEOUT_MS } from "./login.ts"

/**
 * How long to repeat the request, in ms. Codes are valid for at least a minute, but the user is
 * looking at an empty page in the meantime.
 */
export const CODE_EXCHANGE_RETRY_MS = 10_000
const PAUSE_MS = 500

/** The error codes for a code that was already used: from RFC 6749 §5.2, and from GitHub. */
const USED_CODE_ERRORS: ReadonlySet<string> = new Set([
  "invalid_grant",
  "bad_verification_code",
  "incorrect_device_code",
])

/** @param exchange sends the request once. The signal ends the request if there is no response. */
export async function retryUntilResponse<T>(
  exchange: (signal: AbortSignal) => Promise<T>,
  repeatMs: number,
): Promise<T> {
  const endsAtMs = performance.now() + repeatMs
  for (let isRepeated = false; ; isRepeated = true) {
    try {
      // Wait for the response even if the login is cancelled. If it contains tokens, they have to
      // be read so that they can be revoked.
      return await exchange(AbortSignal.timeout(CODE_EXCHANGE_TIMEOUT_MS))
    } catch (error) {
      if (isRepeated && isUsedCode(error)) throw lostAnswerError()
      if (isAboutResponse(error) || performance.now() > endsAtMs) throw error
    }
    await sleep(PAUSE_MS)
  }
}

/** True if the server rejected the code because it was already used. */
export function isUsedCode(error: unknown): boolean {
  return isServerError(error) && USED_CODE_ERRORS.has(errorCodeOf(error))
}

export function lostAnswerError(): QuorateError {
  const message = "the response with the login's tokens was lost, or the server failed"
  return retryableError(
    "LOGIN_FAILED",
    message,
    "Log in again. If this keeps happening, check the network and ask the provider.",
  )
}
