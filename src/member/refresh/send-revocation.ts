/**
 * Sends a revocation (RFC 7009). The cluster takes an update's client secret only after a rejected
 * refresh, and none follows a logout. So a rejected revocation is repeated with that secret.
 */

import { exchangeRevocation, isRevoked } from "../../core/oauth/answers/revocation.ts"
import type { Exchange, PreparedRequest } from "../../core/oauth/types.ts"
import type { RefreshSecret } from "../state/refresh-secret.ts"
import type { ClusterEndpoint } from "../types.ts"

/**
 * @returns whether the server has confirmed it. Null if the server can't revoke logins.
 * @throws as `TokenEndpoint.revoke` does.
 */
export async function sendRevocation(
  endpoint: ClusterEndpoint | null,
  { refreshParameters, refreshToken }: RefreshSecret,
  send: (request: PreparedRequest) => Promise<Exchange>,
): Promise<boolean | null> {
  const request = await endpoint?.revoke?.(refreshToken, refreshParameters)
  if (request == null) return null
  const exchange = await exchangeRevocation(request, send)
  if (isRevoked(exchange)) return true
  if (isOutage(exchange)) return false
  const second = await endpoint?.revokeAsApplication?.(refreshToken, refreshParameters)
  return second != null && isRevoked(await exchangeRevocation(second, send))
}

export function isOutage({ response }: Exchange): boolean {
  return response === null || response.status >= 500
}
