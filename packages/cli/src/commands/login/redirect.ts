/**
 * The redirect address that the command uses unless `--redirect-uri` names another one. Always the
 * same port: servers that compare it with the registered address are satisfied, and the others
 * accept any port.
 */

import { readSettings } from "#admin/settings"
import { errorCodeOrNull, isQuorateError, withErrorMessage } from "#base/errors"
import { findServer } from "#oauth/servers/find"
import { redirectUriHint } from "#internal/io/oauth/login/hints"
import type { Context } from "../../context.ts"

const PORT = 8400

/** The address to register for a client of this server. */
export function defaultRedirectUri(issuer: string | null): string {
  const needsLocalhost = findServer(issuer ?? "")?.needsLocalhost !== undefined
  return `http://${needsLocalhost ? "localhost" : "127.0.0.1"}:${PORT}/callback`
}

/**
 * Logs in with the redirect address that the user named, or with the default one. If the port of
 * the default address is in use, any free port will do.
 *
 * @param logIn also gets a function that adapts a hint about the login page to that fallback.
 * @param hasArrived returns true once the redirect has arrived, which rules its port out as a cause.
 */
export async function withRedirect<T>(
  named: string | undefined,
  context: Context,
  logIn: (redirectUri: string, adapted: (hint: string) => string) => Promise<T>,
  hasArrived: () => boolean,
): Promise<T> {
  const usual = defaultRedirectUri(await readProfileIssuer(context))
  try {
    return await logIn(named ?? usual, (hint) => hint)
  } catch (error) {
    if (named !== undefined || errorCodeOrNull(error) !== "CANNOT_LISTEN") throw error
  }
  context.output.note(PORT_IN_USE)
  const fallback = withAnyPort(usual)
  // The user has registered the usual address, and only has to free its port.
  const adapted = (hint: string): string =>
    `${PORT_IN_USE}. ${hint.replace(redirectUriHint(fallback), redirectUriHint(usual))}`.trim()
  try {
    return await logIn(fallback, adapted)
  } catch (error) {
    if (!isQuorateError(error) || !["LOGIN_FAILED", "TIMEOUT"].includes(error.code)) throw error
    if (hasArrived()) throw error
    throw withErrorMessage(error, error.message, adapted(error.hint ?? ""))
  }
}

const PORT_IN_USE = `port ${PORT} is in use, perhaps by another login, so this login uses a free port. If the server rejects that, stop the other program and log in again`

/**
 * Returns the address without its port, so that the login takes any free one. The host stays the
 * one that the server accepts.
 */
export function withAnyPort(redirectUri: string): string {
  return redirectUri.replace(`:${PORT}/`, "/")
}

/**
 * The issuer in the profile's settings. Null if the login is in a store, or came from another
 * device.
 */
export async function readProfileIssuer({ profile, store }: Context): Promise<string | null> {
  if (store !== undefined) return null
  const record = await readSettings(profile)
  return (record?.applications?.at(-1) ?? record?.provider)?.settings.issuer ?? null
}
