/**
 * `Session.login` takes either tokens or options. Finds out which, and reads a server's response as
 * it came.
 */

import { type QuorateError, quote, usageError } from "../../../core/base/errors.ts"
import { withLifetime, readTokenImport } from "../../../core/oauth/import.ts"
import { fieldFinder } from "../../../core/oauth/json.ts"
import { type KnownServer, refusesTargets } from "../../../core/oauth/servers/known-server.ts"
import { shownIfUrl } from "../../../core/base/shown-url.ts"
import {
  parametersAndTargets,
  nameOfTarget,
  type TargetOptions,
} from "../../../core/oauth/targets.ts"
import { serverOfSettings } from "../../../core/oauth/servers/find.ts"
import type { ProviderSettings, TokenResponse } from "../../../core/oauth/types.ts"
import { readClientKey } from "../../../io/oauth/client-key.ts"
import { checkSigningKey, newSigningKey } from "../../../io/oauth/proofs.ts"
import type { LoginTokens } from "../../../core/ports/commands.ts"
import type { LoginOptions, ServerTokens } from "../../contracts/types.ts"

type LoginArgument = LoginOptions | ServerTokens | TokenResponse

/** An object with any of these fields is meant as a token response. */
const NAMES = ["accessToken", "refreshToken", "tokenType", "access_token", "refresh_token"]

/**
 * Returns the tokens that were given to `login`, or null if it was called with options.
 *
 * @param settings of the login's server and client. Null if they are not known here.
 * @throws QuorateError `USAGE` if the tokens are incomplete, or belong to another client.
 */
export function parseGivenTokens(
  given: LoginArgument,
  issuedAtMs: number,
  settings: ProviderSettings | null,
): LoginTokens | null {
  const clientId = settings?.clientId ?? null
  if ("tokens" in given && given.tokens !== undefined) {
    const login = readGiven(given.tokens, given.issuedAtMs ?? issuedAtMs, clientId)
    if (given.dpop === true)
      throw unusableTokens(
        "they are bound to a key, and the key is missing",
        "pass the key itself as `dpop`",
      )
    const asks = requestedAccess(given)
    assertTargetsSupported(settings && serverOfSettings(settings), asks)
    return {
      ...login,
      ...asks,
      ...(typeof given.scope === "string" && { importedScope: given.scope }),
    }
  }
  if (!NAMES.some((name) => name in given)) return null
  return readGiven(given as TokenResponse | ServerTokens, issuedAtMs, clientId)
}

function readGiven(
  given: TokenResponse | ServerTokens,
  issuedAtMs: number,
  clientId: string | null,
): LoginTokens {
  const isOwnForm = "refreshToken" in given || "expiresInSeconds" in given
  if (isOwnForm && typeof given.accessToken !== "string") throw unusableTokens("no accessToken")
  // Only the type TokenResponse has this field.
  if ("expiresInSeconds" in given) return { tokens: given, issuedAtMs }
  const parsed = readTokenImport({ ...given }, false, issuedAtMs)
  if (!parsed.ok) throw unusableTokens(parsed.problem, parsed.hint)
  const { expiry, response, tokens } = parsed.value
  refuseTokensOfOtherClient(fieldFinder(response)("client_id")[0], clientId)
  return withLifetime(tokens, expiry, issuedAtMs)
}

function refuseTokensOfOtherClient(owner: unknown, clientId: string | null): void {
  if (typeof owner !== "string" || clientId === null || owner === clientId) return
  throw unusableTokens(
    `they belong to the client ${quote(shownIfUrl(owner), 128)}, and this login to ${quote(shownIfUrl(clientId), 128)}`,
    "a server accepts a refresh token only from the client that it was issued to, so log in with this client",
  )
}

export type RequestedAccess = Pick<LoginTokens, "terms" | "target" | "targets">

/**
 * What each refresh of the login must send, and what it may ask for.
 *
 * @throws QuorateError `INVALID_OPTIONS`.
 */
export function requestedAccess(options: TargetOptions): RequestedAccess {
  const { clientKey, dpop = false } = options
  const login = parametersAndTargets(options)
  if (!login.ok) throw usageError("INVALID_OPTIONS", login.problem)
  const { terms: refreshParameters, ...facts } = login.value
  const keys = {
    ...(dpop !== false && { dpopKey: dpop === true ? newSigningKey() : checkSigningKey(dpop) }),
    ...(clientKey !== undefined && { clientKey: readClientKey(clientKey) }),
  }
  const isPlain = refreshParameters === null && Object.keys(keys).length === 0
  return isPlain ? facts : { ...facts, terms: { parameters: [], ...refreshParameters, ...keys } }
}

/**
 * @throws QuorateError `INVALID_OPTIONS` if the server has only one token for a login: a token for
 *   another target would revoke it.
 */
export function assertTargetsSupported(
  known: KnownServer | null,
  { targets = [] }: RequestedAccess,
): void {
  if (known === null || !refusesTargets(known) || targets.length === 0) return
  const message =
    `targets: ${known.name} allows only one token per login, and a second one for ` +
    `${quote(nameOfTarget(targets[0] ?? {}))} would revoke the first`
  throw usageError(
    "INVALID_OPTIONS",
    message,
    "log in without `targets`, and use the login's own token. For a " +
      "program that needs fewer permissions, create a separate login",
  )
}

const HINT = "pass the token endpoint's response unchanged, or an object of the type TokenResponse"

function unusableTokens(problem: string, hint: string = HINT): QuorateError {
  return usageError("USAGE", `the tokens cannot be used: ${problem}`, hint)
}
