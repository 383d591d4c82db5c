/**
 * Offers the browser flow after the server has rejected a device flow that quorate chose. Many
 * servers list a device endpoint, but allow that grant type only to clients that were given it.
 */

import { isQuorateError, type QuorateError, withErrorMessage } from "#base/errors"
import { DEVICE_FLOW_REFUSED } from "#internal/io/oauth/login/steps"
import type { Context } from "../../context.ts"
import { canAsk, confirmed } from "../../terminal/confirm.ts"

export function isDeviceFlowRefusal(error: unknown): error is QuorateError {
  return isQuorateError(error) && error.problem === DEVICE_FLOW_REFUSED
}

/**
 * @param chosen the flow that the user has named, which is never replaced.
 * @param logIn makes one login, with a time limit of its own.
 */
export async function withBrowserOffer<T>(
  context: Context,
  chosen: "browser" | "device" | undefined,
  logIn: (way: "browser" | "device" | undefined) => Promise<T>,
): Promise<T> {
  try {
    return await logIn(chosen)
  } catch (error) {
    if (chosen !== undefined || !isDeviceFlowRefusal(error) || !canAsk(context.output)) throw error
    context.output.fail(error)
    if (!(await confirmed("Log in with a browser instead?", context.signal, process, true)))
      throw gaveUp(error)
    return afterRefusal(error, logIn("browser"))
  }
}

/** Adds the device flow's refusal to the error of the browser login that follows it. */
export async function afterRefusal<T>(refusal: QuorateError, login: Promise<T>): Promise<T> {
  try {
    return await login
  } catch (error) {
    if (!isQuorateError(error)) throw error
    const message = `both flows failed.\nWith a code: ${refusal.message}.\nIn the browser: ${error.message}`
    throw withErrorMessage(error, message, error.hint)
  }
}

/** Ends the command with the exit code of a failure that the user has already read. */
export function gaveUp(failure: QuorateError): QuorateError {
  return withErrorMessage(failure, "the login was not repeated")
}
