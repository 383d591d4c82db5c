/**
 * `quorate/aws`: AWS credentials for a role that trusts the login's issuer, for clients of AWS SDK
 * 3.
 */

import { RejectedTokens } from "../../../src/io/http/rejected-tokens.ts"
import {
  assumeRole,
  refusesLogin,
  type Role,
  type RoleCredentials,
} from "../../../src/io/oauth/sts.ts"
import type { Session } from "../../../src/session/types.ts"

export type { Role, RoleCredentials } from "../../../src/io/oauth/sts.ts"

/**
 * Pass this as the client's option `credentials`. The client asks again before the credentials end.
 *
 * @throws QuorateError (from the provider) `AWS_REFUSED`, `AWS_UNAVAILABLE`, and what `getToken`
 *   throws.
 */
export function roleCredentials(
  session: Pick<Session, "getToken">,
  role: Role,
): () => Promise<RoleCredentials> {
  const rejected = new RejectedTokens(session)
  return async () => {
    const { accessToken } = await session.getToken()
    const first = await assumeRole(role, accessToken)
    if (first !== null) return first
    const next = await rejected.replace(accessToken)
    const second =
      next.accessToken === accessToken ? null : await assumeRole(role, next.accessToken)
    if (second !== null) return second
    throw refusesLogin()
  }
}
