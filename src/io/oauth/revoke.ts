/** Revokes a login that no device uses any more, at its authorization server (RFC 7009). */

import { causeOfStatus } from "../../core/oauth/answers/http-status.ts"
import { exchangeRevocation, isRevoked } from "../../core/oauth/answers/revocation.ts"
import type { RefreshParameters } from "../../core/oauth/types.ts"
import type { KnownProvider } from "../../core/oauth/provider.ts"
import { withFormat } from "../../core/oauth/request-format.ts"
import { logDiscarded } from "../machine/log.ts"
import { sendExchange } from "./exchange.ts"
import { tokenEndpoint } from "./token-endpoint.ts"

const TIMEOUT_MS = 20_000

/**
 * @returns false if the server can't be reached, or can't revoke logins. The login then expires by
 *   itself.
 */
export async function revoke(
  provider: KnownProvider,
  refreshToken: string,
  refreshParameters?: RefreshParameters,
): Promise<boolean> {
  try {
    const request = await tokenEndpoint(provider).revoke(
      refreshToken,
      withFormat(refreshParameters, provider.format),
    )
    if (request === null) return failed("no_revocation_endpoint")
    const options = { claim: () => true, timeoutMs: TIMEOUT_MS }
    const exchange = await exchangeRevocation(request, (one) => sendExchange(one, options))
    const { failure, response } = exchange
    return isRevoked(exchange) || failed(response ? causeOfStatus(response.status) : failure?.code)
  } catch (error) {
    // The server's metadata can't be read, so we don't know where to revoke.
    return failed(error)
  }
}

function failed(cause: unknown): false {
  logDiscarded("cannot revoke a login", cause)
  return false
}
