/**
 * The ID token of a login, for programs that need to know who the user is. Decides when to refresh
 * for a new one.
 */

import { type QuorateError, retryableError, loginError } from "../../../core/base/errors.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"
import { isOlder } from "../../../core/refresh/types.ts"
import { validIdToken, wasIssuedBefore } from "../../contracts/token-match.ts"
import type { GetTokenOptions, IdToken, IdTokenOptions, Session } from "../../contracts/types.ts"
import { ID_TOKEN_LENGTH_MAX } from "../../../core/oauth/answers/tokens.ts"

export interface IdTokenSource {
  readonly coordinator: Pick<Coordinator, "token">
  readonly clock: Clock
  readonly getToken: Session["getToken"]
}

/** See `Session.idToken`. @param startedAt when the caller asked, on the uptime clock. */
export async function obtainIdToken(
  { clock, coordinator, getToken }: IdTokenSource,
  { minTtlMs, ...wait }: IdTokenOptions,
  startedAt: number = clock.uptimeMs(),
): Promise<IdToken> {
  const current = (): IdToken | null => validIdToken(coordinator.token(), clock, minTtlMs)
  const valid = current()
  if (valid !== null) return valid
  const token = coordinator.token()
  // The login has been refreshed before, and the response had no ID token. So this server only
  // sends one at the login, and a refresh for each call would be useless.
  if (token?.idToken === null && token.generation > 1) throw noIdToken()
  const options: GetTokenOptions = { ...wait, rejected: token?.accessToken }
  const { refreshableAt = clock.wallMs(), unmet } = await getToken(options)
  const arrived = coordinator.token()
  // A lagging process has only received a token that it had missed, and more may follow.
  if (arrived !== null && unmet === undefined)
    if (token === null || (isOlder(token, arrived) && wasIssuedBefore(arrived, startedAt) === true))
      return obtainIdToken({ clock, coordinator, getToken }, { minTtlMs, ...wait }, startedAt)
  const next = current() ?? validIdToken(coordinator.token(), clock)
  if (next !== null) return next
  if (unmet === undefined) throw noIdToken()
  const seconds = Math.max(1, Math.ceil((refreshableAt - clock.wallMs()) / 1_000))
  throw retryableError(
    "NO_VALID_TOKEN",
    "the ID token has expired",
    `the next refresh is possible in ${seconds} s`,
  )
}

function noIdToken(): QuorateError {
  return loginError(
    "NO_ID_TOKEN",
    "the login has no valid ID token",
    `log in again with \`openid\` in the scope, because some servers send no ID token with a refresh. One that is encrypted, invalid or longer than ${ID_TOKEN_LENGTH_MAX} characters is dropped: ask the provider to turn off its encryption, or to put fewer groups or claims into it`,
  )
}
