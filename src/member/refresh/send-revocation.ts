/**
 * Sends a revocation (RFC 7009). The cluster takes an update's client secret only after a rejected
 * refresh, and none follows a logout. So a rejected revocation is repeated with that secret.
 */

import { exchangeRevocation, isRevoked } from "../../core/oauth/answers/revocation.ts"
import type { Exchange, PreparedRequest } from "../../core/oauth/types.ts"
import type { Confirmation } from "../raft/confirmation.ts"
import type { RefreshSecret } from "../state/refresh-secret.ts"
import type { ClusterEndpoint } from "../types.ts"

/**
 * @param confirmation many servers would also revoke a newer login, which an old state may lack.
 * @param send gets the `claim` of its exchange, which fails once the confirmation has expired.
 * @returns whether the server has confirmed it. Null if the server can't revoke logins.
 * @throws as `TokenEndpoint.revoke` does.
 */
export async function sendRevocation(
  endpoint: ClusterEndpoint | null,
  { refreshParameters, refreshToken }: RefreshSecret,
  confirmation: Confirmation,
  send: (request: PreparedRequest, claim: () => boolean) => Promise<Exchange>,
): Promise<boolean | null> {
  const request = await endpoint?.revoke?.(refreshToken, refreshParameters)
  if (request == null) return null
  const sendInTime = (one: PreparedRequest): Promise<Exchange> =>
    send(one, () => !confirmation.isExpired)
  const exchange = await exchangeRevocation(request, sendInTime)
  if (isRevoked(exchange)) return true
  if (isOutage(exchange)) return false
  const second = await endpoint?.revokeAsApplication?.(refreshToken, refreshParameters)
  return second != null && isRevoked(await exchangeRevocation(second, sendInTime))
}

export function isOutage({ response }: Exchange): boolean {
  return response === null || response.status >= 500
}
