/**
 * The login of `up`. If the server rejects the client, or isn't at its address, the user is asked
 * for that again. Only before the first login, because until then a profile can be set up again
 * without losing anything. No login is repeated without a question.
 */

import { isQuorateError, quote, type QuorateError, withErrorMessage } from "#base/errors"
import { shownIfUrl } from "#base/shown-url"
import { reasonOf } from "#api/describe"
import { withConnectionHint } from "#http/proxy"
import type { Context } from "../../context.ts"
import { answeredOrNull, askSecret, canAsk } from "../../terminal/confirm.ts"
import { afterRefusal, gaveUp, isDeviceFlowRefusal } from "../login/browser-offer.ts"
import { hintWordsOf, withHintWords } from "../login/hint-words.ts"
import type { InitOptions } from "../login/init.ts"
import { type LoggedIn, logInHere, logInOrOfferBrowser } from "../login/login.ts"
import { parseServerAddress } from "./choose-service.ts"
import {
  correctableProvider,
  correctClient,
  isOtherIssuer,
  type SavedProvider,
} from "./correct-client.ts"

interface FirstLoginOptions {
  /**
   * True if an earlier `up` has set the profile up, and this one corrects nothing. Its login may
   * have failed on the server's page, which only the user has seen, so `up` asks for the client
   * again.
   */
  readonly isRepeated: boolean
  /** True if the user wants no questions. */
  readonly yes: boolean
}

export async function firstLogin(context: Context, options: FirstLoginOptions): Promise<LoggedIn> {
  try {
    if (options.yes || !canAsk(context.output)) return await logInHere(context, {})
    return await logInWithCorrections(context, options.isRepeated)
  } catch (error) {
    throw withHintWords(withWayBack(error), hintWordsOf(context))
  }
}

async function logInWithCorrections(context: Context, isRepeated: boolean): Promise<LoggedIn> {
  let failure: QuorateError | null = null
  let browser = false
  for (;;) {
    const saved = await correctableProvider(context.profile)
    if (saved === null) return logInOrOfferBrowser(context, {})
    const { change, inBrowserAfter }: NextLogin =
      failure === null
        ? await askBeforeLogin(context, saved, isRepeated)
        : await askAfterFailure(context, saved, failure)
    // A user who has chosen the browser keeps it after a correction.
    browser ||= inBrowserAfter !== undefined
    try {
      if (change !== undefined) await correctClient(context, saved, change)
      const login = logInHere(context, browser ? { browser } : {})
      return await (inBrowserAfter === undefined ? login : afterRefusal(inBrowserAfter, login))
    } catch (error) {
      if (!isQuorateError(error) || wrongIn(error) === null) throw error
      context.output.fail(error)
      failure = error
    }
  }
}

/** What the user has answered. */
interface NextLogin {
  readonly change?: InitOptions
  /** The refusal of the device flow, if the user wants the browser flow instead. */
  readonly inBrowserAfter?: QuorateError
}

async function askBeforeLogin(
  context: Context,
  saved: SavedProvider,
  isRepeated: boolean,
): Promise<NextLogin> {
  const { clientSecret, endpoints, settings } = saved
  // Only `init` names endpoints, so this is probably the first attempt.
  if (!isRepeated || endpoints !== undefined || settings.issuer === null) return {}
  const typed = await answeredOrNull(orEnter("The client ID", settings.clientId), context.signal)
  const secret = clientSecret === null ? undefined : await askForSecret(context, true)
  return { change: { clientId: typed || settings.clientId, clientSecret: secret } }
}

/** @throws QuorateError at the end of the input. */
async function askAfterFailure(
  context: Context,
  saved: SavedProvider,
  failure: QuorateError,
): Promise<NextLogin> {
  const { clientId, issuer } = saved.settings
  const hasSecret = saved.clientSecret !== null
  const ask = async (question: string): Promise<string> => {
    const answer = await answeredOrNull(question, context.signal)
    if (answer === null) throw gaveUp(failure)
    return answer
  }
  if (wrongIn(failure) === "address" && issuer !== null) {
    const typed = await ask(orEnter("The server's address", issuer))
    const address = typed === "" ? issuer : (parseServerAddress(typed) ?? typed)
    const needsSecret = hasSecret && isOtherIssuer(saved, address)
    const clientSecret = needsSecret ? await askForSecret(context, false) : undefined
    return { change: { issuer: address, clientSecret } }
  }
  const offersBrowser = isDeviceFlowRefusal(failure)
  const typed = await ask(
    offersBrowser
      ? `Press Enter to log in with a browser instead. Or, to correct the client ${quote(shownIfUrl(clientId))} or its secret, type the client ID:`
      : orEnter("The client ID", clientId),
  )
  if (offersBrowser && typed === "") return { inBrowserAfter: failure }
  const clientSecret = await askForSecret(context, hasSecret)
  return { change: { clientId: typed || clientId, clientSecret } }
}

function orEnter(question: string, last: string): string {
  return `${question}, or Enter for ${quote(shownIfUrl(last))}:`
}

/** @returns undefined if nothing changes, and "" for a client without a secret. */
async function askForSecret({ signal }: Context, mayKeep: boolean): Promise<string | undefined> {
  const choices = mayKeep ? "Enter for the last one, or - for none" : "or Enter if it has none"
  const typed = (await askSecret(`Its client secret, ${choices}`, signal)).trim()
  return typed === "-" ? "" : typed || undefined
}

/** What is wrong with the address, apart from a network that is away. */
const ADDRESS: readonly string[] = ["no_metadata", "wrong_issuer", "redirected", "settings"]

function wrongIn(error: QuorateError): "address" | "client" | null {
  const { code, statusCause = "" } = error
  const reason = reasonOf("connecting", statusCause)
  if (code === "LOGIN_FAILED")
    return reason === "client_refused" || isDeviceFlowRefusal(error) ? "client" : null
  if (code === "INVALID_OPTIONS") return "address"
  if (code !== "DISCOVERY_FAILED") return null
  const isAddress = ADDRESS.includes(reason) || /^(?:ENOTFOUND|ECONNREFUSED)$/.test(statusCause)
  return isAddress ? "address" : null
}

/** Without a network the user only has to wait. A mistyped host or port looks the same. */
function withWayBack(error: unknown): unknown {
  if (!isQuorateError(error) || error.code !== "DISCOVERY_FAILED" || error.hint === undefined)
    return error
  if (reasonOf("connecting", error.statusCause ?? "") !== "unreachable") return error
  return withErrorMessage(
    error,
    error.message,
    withConnectionHint(
      "run `quorate up` again later; your client is saved. If the address is wrong, correct it with `issuer`.",
      error.statusCause ?? null,
    ),
  )
}
