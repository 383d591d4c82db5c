/** Revokes a login that no device uses any more, at its authorization server (RFC 7009). */

import { exchangeRevocation, isRevoked } from "../../core/oauth/answers/revocation.ts"
import type { RefreshParameters } from "../../core/oauth/types.ts"
import type { KnownProvider } from "../../core/oauth/provider.ts"
import { withFormat } from "../../core/oauth/request-format.ts"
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
    if (request === null) return false
    const options = { claim: () => true, timeoutMs: TIMEOUT_MS }
    return isRevoked(await exchangeRevocation(request, (one) => sendExchange(one, options)))
  } catch {
    // The server's metadata can't be read, so we don't know where to revoke.
    return false
  }
}
