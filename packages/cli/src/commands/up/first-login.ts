/**
 * The login of `up`. If the server rejects the client, or isn't at its address, the user is asked
 * for that again. Only before the first login, because until then a profile can be set up again
 * without losing anything.
 */

import { isQuorateError, quote, withErrorMessage } from "#base/errors"
import { reasonOf } from "#api/describe"
import { openProfileDirectory } from "#internal/io/machine/profile"
import { isUntouched } from "#admin/unused-profile"
import type { Context } from "../../context.ts"
import { askSecret, answered, canAsk } from "../../terminal/confirm.ts"
import { setUpClient } from "../login/init.ts"
import { type LoggedIn, logInHere } from "../login/login.ts"
import { parseServerAddress } from "./choose-service.ts"
import { readProfileSettings } from "../../terminal/reach.ts"
import { withConnectionHint } from "#http/proxy"

type Wrong = "address" | "client"

/**
 * @param isRepeated - whether an earlier `up` has set the profile up. Its login may have failed on
 *   the server's page, which only the user has seen, so the client is asked for again.
 */
export async function firstLogin(context: Context, isRepeated: boolean): Promise<LoggedIn> {
  const isFirst = canAsk(context.output) && isUntouched(openProfileDirectory(context.profile))
  let wrong: Wrong | null = isRepeated ? "client" : null
  for (;;) {
    try {
      if (isFirst && wrong !== null) await askAgain(context, wrong)
      return await logInHere(context, {})
    } catch (error) {
      wrong = wrongIn(error)
      if (!isFirst || wrong === null) throw withWayBack(error)
      context.output.note((error as Error).message)
    }
  }
}

async function askAgain(context: Context, wrong: Wrong): Promise<void> {
  const { profile, signal } = context
  const known = (await readProfileSettings(profile))?.provider
  // `init` has set up the endpoints of such a server, which `up` doesn't ask for.
  if (known == null || known.endpoints !== undefined) return
  let { clientSecret } = known
  let { clientId, issuer } = known.settings
  const { scope } = known.settings
  if (issuer === null) return
  const orEnter = async (question: string, last: string): Promise<string> =>
    (await answered(`${question}, or Enter for ${quote(last)}:`, signal)) || last
  if (wrong === "address") {
    const typed = await orEnter("The server's address", issuer)
    issuer = parseServerAddress(typed) ?? typed
  } else {
    clientId = await orEnter("The client ID", clientId)
    if (clientSecret !== null)
      clientSecret =
        (await askSecret("Its client secret, or Enter for the last one", signal)) || clientSecret
  }
  await setUpClient(context, {
    issuer,
    clientId,
    clientSecret: clientSecret ?? undefined,
    scope: scope ?? undefined,
  })
}

/** What is wrong with the address, apart from a network that is away. */
const ADDRESS: readonly string[] = ["no_metadata", "wrong_issuer", "redirected", "settings"]

function wrongIn(error: unknown): Wrong | null {
  if (!isQuorateError(error)) return null
  const { code, statusCause = "" } = error
  const reason = reasonOf("connecting", statusCause)
  if (code === "LOGIN_FAILED" && reason === "client_refused") return "client"
  if (code === "INVALID_OPTIONS") return "address"
  if (code !== "DISCOVERY_FAILED") return null
  const isAddress = ADDRESS.includes(reason) || /^(?:ENOTFOUND|ECONNREFUSED)$/.test(statusCause)
  return isAddress ? "address" : null
}

/** Without a network the user only has to wait. */
function withWayBack(error: unknown): unknown {
  if (!isQuorateError(error) || error.code !== "DISCOVERY_FAILED") return error
  if (reasonOf("connecting", error.statusCause ?? "") !== "unreachable") return error
  return withErrorMessage(
    error,
    error.message,
    withConnectionHint(
      "run `quorate up` again later; your client is saved.",
      error.statusCause ?? null,
    ),
  )
}
