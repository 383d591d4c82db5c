/** Keeps a standby login interchangeable with the shared login: same account, same access. */

import {
  type QuorateError,
  refusedError,
  retryableError,
  usageError,
} from "../../../core/base/errors.ts"
import { unverifiedJwtClaims } from "../../../core/oauth/answers/lifetime.ts"
import { accessParameters } from "../../../core/oauth/login-request.ts"
import { serverOfSettings } from "../../../core/oauth/servers/find.ts"
import type { KnownServer } from "../../../core/oauth/servers/known-server.ts"
import { scopesIn } from "../../../core/oauth/scopes.ts"
import { keyOfTarget } from "../../../core/oauth/targets.ts"
import type { ProviderSettings, TokenResponse } from "../../../core/oauth/types.ts"
import { isSameClient } from "../../../core/oauth/provider.ts"
import type { Binding, SavedLogin } from "./types.ts"

/** These scopes ask for an ID token or a refresh token. Many servers omit them in a response. */
const PROTOCOL_SCOPES: ReadonlySet<string> = new Set(["openid", "offline_access", "offline"])

function apiScopesIn(scope: string | null): readonly string[] {
  return scopesIn(scope).filter((name) => !PROTOCOL_SCOPES.has(name))
}

/**
 * Returns the scope to request for a standby login: what the shared login requested. If that isn't
 * known, what it was granted, which may differ from the provider's usual scope.
 */
export function standbyScope(
  { request, scope }: Pick<SavedLogin, "request" | "scope">,
  usual: string | null,
): string | null {
  if (request !== undefined) return request.scope
  const granted = scopesIn(scope)
  if (granted.length === 0) return usual
  // Entra ID grants `API/.default` together with the permissions that it stands for, but rejects a
  // request for both (MicrosoftDocs/entra-docs, scopes-oidc.md).
  const hasDefault = granted.some(isDefaultScope)
  const asked = granted.filter(
    (name) => !hasDefault || isDefaultScope(name) || PROTOCOL_SCOPES.has(name),
  )
  const protocol = scopesIn(usual).filter((name) => PROTOCOL_SCOPES.has(name))
  return [...new Set([...protocol, ...asked])].join(" ")
}

function isDefaultScope(name: string): boolean {
  return name.endsWith("/.default")
}

export function audiencesOf(accessToken: string): readonly string[] {
  return [unverifiedJwtClaims(accessToken)["aud"]].flat().filter((one) => typeof one === "string")
}

/** False if either subject is unknown. */
export function isOtherAccount(
  { subject: one }: Pick<SavedLogin, "subject">,
  { subject: other }: Pick<SavedLogin, "subject">,
): boolean {
  return one !== null && other !== null && one !== other
}

export function isOtherClient(one: SavedLogin, other: SavedLogin): boolean {
  return !isSameClient(one.provider.settings, other.provider.settings)
}

/** Returns a text that is equal for interchangeable logins, or null if the subject is unknown. */
export function loginEquivalenceKey({
  request,
  scope,
  subject,
  target,
  targets = [],
  terms: refreshParameters,
}: SavedLogin): string | null {
  if (subject === null) return null
  const parameters = Object.entries(request === undefined ? {} : accessParameters(request))
  return JSON.stringify([
    subject,
    apiScopesIn(scope).toSorted(),
    [target ?? {}, ...targets].map(keyOfTarget),
    refreshParameters?.parameters ?? [],
    refreshParameters?.dpopKey !== undefined,
    // Without parameters the text is the one in existing bindings.
    ...parameters.map((pair) => JSON.stringify(pair)).toSorted(),
  ])
}

/**
 * True if the standby login may stay. It survives one new login for the same account and access. If
 * the epoch rose by more, there may have been a logout in between.
 */
export function isStillBound(binding: Binding, shared: SavedLogin): boolean {
  if (shared.member !== binding.member || binding.isLoggedOut === true) return false
  const { access, epoch, isAfterLogout = false } = binding
  // A login that the device made after a logout outlasts only that logout.
  if (shared.isLoggedOut === true) return isAfterLogout && shared.epoch === epoch
  if (shared.epoch === epoch && !isAfterLogout) return true
  const isSameAccess = access !== null && loginEquivalenceKey(shared) === access
  return (shared.epoch === epoch || shared.epoch === epoch + 1) && isSameAccess
}

/** False if revoking one grant may revoke all grants of the same user and client. */
export function revokesGrantsSeparately(settings: ProviderSettings | null): boolean {
  return settings !== null && serverOfSettings(settings)?.endsOneLogin === true
}

const USE_WITNESS = "open another device, and add a storage witness so that each works alone"

/** @throws QuorateError `LOGIN_FAILED` if a standby login is known to revoke the shared one. */
export function assertSecondLoginAllowed(known: KnownServer | null): void {
  if (known?.secondLogin !== "evicts") return
  const message = `${known.name} allows one login per account, so a standby login would revoke the shared login`
  throw refusedError("LOGIN_FAILED", message, USE_WITNESS)
}

export function sharedLoginChanged(): QuorateError {
  const message = "the shared login changed while the standby login was being created"
  return retryableError("LOGIN_FAILED", message, "log in again")
}

/** Two logins that refresh the same grant would replay each other's tokens. */
export function grantInUse(by: "shared" | "standby"): QuorateError {
  const message = `these tokens have belonged to the ${by} login, and using them twice would revoke it`
  return usageError("USAGE", message, "pass the tokens of a new authorization")
}

/** @throws QuorateError `LOGIN_FAILED` if these tokens can't stand in for the shared login. */
export function checkStandbyTokens(tokens: TokenResponse, shared: SavedLogin): void {
  if (tokens.refreshToken === shared.refreshToken) {
    throw refusedError(
      "LOGIN_FAILED",
      "the server returned the refresh token of the shared login, so it issues no second grant",
      USE_WITNESS,
    )
  }
  if (isOtherAccount(tokens, shared)) {
    throw refusedError(
      "LOGIN_FAILED",
      "the standby login is for another account than the shared login",
      "log in again, and choose the account that your other devices use",
    )
  }
  // If the shared login's parameters are unknown, only its access token can show the API.
  const [api] = shared.request === undefined ? shared.audiences : []
  if (api !== undefined && !audiencesOf(tokens.accessToken).includes(api)) {
    throw refusedError(
      "LOGIN_FAILED",
      "the standby login is for another API than the shared login",
      "repeat the parameters of the shared login, such as its audience",
    )
  }
  const granted = scopesIn(tokens.scope)
  const missing = apiScopesIn(shared.scope).filter((name) => !granted.includes(name))
  if (tokens.scope !== null && missing.length > 0) {
    throw refusedError(
      "LOGIN_FAILED",
      "the standby login was granted fewer permissions than the shared login",
      "log in again, and allow everything that the page asks for",
    )
  }
}
