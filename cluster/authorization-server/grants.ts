/** Selects the grant of a new login. */

import type { Grant, Provider } from "oidc-provider"
import type { GrantOwner, TokenStore } from "./store.ts"

export async function grantForLogin(
  provider: Provider,
  store: TokenStore,
  owner: GrantOwner,
): Promise<Grant> {
  const grantId = store.beginLogin(owner)
  const existing = grantId === null ? undefined : await provider.Grant.find(grantId)
  return existing ?? new provider.Grant(owner)
}
