/**
 * `quorate/aws`: AWS credentials for a role that trusts the login's issuer, for clients of AWS SDK
 * 3.
 */

import { RejectedTokens } from "#http/rejected-tokens"
import { ofAccount } from "#http/same-account"
import { assumeRole, refusesLogin, type Role, type RoleCredentials } from "#internal/io/oauth/sts"
import type { Session } from "#api/types"

export type { Role, RoleCredentials } from "#internal/io/oauth/sts"

/**
 * Returns a provider to pass as an AWS client's `credentials` option. The client calls it again
 * before the credentials expire.
 *
 * @throws QuorateError (from the provider) `AWS_REFUSED`, `AWS_UNAVAILABLE`, `DECLINED` if the
 * account changes meanwhile, and the errors of `getToken`.
 */
export function roleCredentials(
  session: Pick<Session, "getToken">,
  role: Role,
): () => Promise<RoleCredentials> {
  const rejected = new RejectedTokens(session)
  return async () => {
    const token = await session.getToken()
    const { accessToken } = token
    const first = await assumeRole(role, accessToken)
    if (first !== null) return first
    const next = ofAccount(token, await rejected.replace(accessToken))
    const second =
      next.accessToken === accessToken ? null : await assumeRole(role, next.accessToken)
    if (second !== null) return second
    throw refusesLogin()
  }
}
