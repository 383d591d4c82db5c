/** The token that a coordinator gives to a session, and its view for each target. */

import type { CauseCode, SigningKey, ClientIdentity } from "../oauth/types.ts"
import type { ServerFields } from "../oauth/answers/server-fields.ts"
import type { SecondLoginRisk } from "../oauth/servers/known-server.ts"
import { isSameTarget, keyOfTarget, type TokenTarget } from "../oauth/targets.ts"
import type { Epoch, Generation } from "../refresh/types.ts"

/** The newest committed access token, decrypted. */
export interface CurrentToken {
  readonly accessToken: string
  readonly tokenType: string
  /**
   * When the token expires, in ms since 1970, by this machine's clock as it was when the token
   * arrived. Only to be shown.
   */
  readonly expiresAtMs: number
  /**
   * When the token expires, on the machine's uptime clock, which all its processes share. Only this
   * value decides whether the token is still valid.
   */
  readonly endsAtUptimeMs: number
  /** From the request to the token's expiry, in ms. Absent if that isn't known. */
  readonly lifetimeMs?: number | undefined
  /** True if the token counts as expired, because it is known not to work: see `dead-tokens.ts`. */
  readonly isDead?: boolean | undefined
  readonly generation: Generation
  readonly epoch: Epoch
  readonly scope: string | null
  /** See `Token.subject`. Also absent if 0.15.0 has saved the token. */
  readonly subject?: string | undefined
  /** See `Token.issuer`. */
  readonly issuer?: string | undefined
  /** True if this member received the token from the server itself. */
  readonly refreshedHere: boolean
  /** See `LoginTokens.isOwn`. */
  readonly isOwn?: boolean | undefined
  /** The server and the client of a moved login. Absent if they are those that the log names. */
  readonly client?: ClientIdentity | undefined
  /** True if this device wasn't given the login's provider, and so can't refresh the token. */
  readonly isUnconfigured?: boolean | undefined
  /** The scope that the login asked for. Absent if that isn't known. */
  readonly requestedScope?: string | undefined
  /**
   * The generation that brought this token. A refresh for another target keeps the token. If
   * absent, it is `generation`.
   */
  readonly since?: Generation | undefined
  /** The target of this token, if the login names targets. */
  readonly target?: TokenTarget | undefined
  /**
   * The other targets that callers can get tokens for. Absent if there are none. {@link tokenFor}
   * returns the token for each.
   */
  readonly targets?: readonly TokenTarget[] | undefined
  readonly others?: readonly OtherTargetToken[] | undefined
  readonly refused?: readonly RefusedTarget[] | undefined
  /**
   * Null if the login has no ID token. Absent if that isn't known here, because an older program
   * runs the member or fetched the tokens.
   */
  readonly idToken?: CurrentIdToken | null | undefined
  /**
   * The key that this token is bound to (RFC 9449). Without a proof by this key the token is
   * useless. Absent if it isn't bound.
   */
  readonly dpopKey?: SigningKey | undefined
  /**
   * The name of the account, such as an email address. Absent if it is unknown or this process is
   * an IPC client.
   */
  readonly account?: string | undefined
  /**
   * Permissions that the login had at first and that the server has left out since. Absent if there
   * are none or this process is an IPC client.
   */
  readonly lostScope?: string | undefined
  /** Further fields of the server's response that programs need. Absent if there were none. */
  readonly serverFields?: ServerFields | undefined
  /**
   * Half of the token's life, in ms. Programs that ask only once for a long piece of work get a
   * token that is valid for at least this long. Absent if a refresh invalidates the previous token,
   * because another program may still be working with it.
   */
  readonly halfLifeMs?: number | undefined
  /** True if the server is known to revoke this token when it issues the next one. */
  readonly hasOneToken?: boolean | undefined
  /** What a second login does to this one, if the server's metadata has shown that. */
  readonly secondLogin?: SecondLoginRisk | undefined
  /** The early refresh may begin this long before the expiry, in ms. Absent if that isn't known. */
  readonly earlyRefreshMs?: number | undefined
  /** Until when this token won't be replaced. Absent if it may be replaced at any time. */
  readonly held?: RefreshHoldTimes | undefined
}

/** The newest token for another target of the same login. */
export interface OtherTargetToken extends Pick<
  CurrentToken,
  "accessToken" | "tokenType" | "expiresAtMs" | "endsAtUptimeMs" | "isDead" | "scope" | "held"
> {
  readonly target: TokenTarget
  readonly since: Generation
  /** From the request to the token's expiry. */
  readonly lifetimeMs: number
}

/** A target for which the server rejects a token. */
export interface RefusedTarget {
  readonly target: TokenTarget
  readonly cause: CauseCode
}

/**
 * The ID token of a login (OIDC Core section 2). It holds personal data, so it never appears in a
 * log, an event or the status.
 */
export interface CurrentIdToken {
  readonly text: string
  /** As {@link CurrentToken.expiresAtMs}. */
  readonly expiresAtMs: number
  /** As {@link CurrentToken.endsAtUptimeMs}. */
  readonly endsAtUptimeMs: number
}

/**
 * Until when a valid token isn't replaced, on the machine's uptime clock. See
 * `core/refresh/state/refresh-limit.ts`.
 */
export interface RefreshHoldTimes {
  readonly forLifeMs: number
  readonly onDemandMs: number
}

/**
 * True if the refresh brought no access token that can be used, because the server sent none or one
 * that is too long to share. Generation 1 doesn't count, because an imported login may start
 * without one.
 */
export function lacksAccessToken(token: CurrentToken | null): boolean {
  return token !== null && token.accessToken === "" && token.generation > 1
}

/** Returns how many of the login's access tokens are dead. */
export function deadTokenCount(token: CurrentToken | null): number {
  return [token, ...(token?.others ?? [])].filter((one) => one?.isDead === true).length
}

// Presents the token for one target as if it were the login's only token, so that most code doesn't
// have to know about targets.

/**
 * The earlier results of {@link tokenFor}. It returns the same object for the same token, because
 * callers compare objects.
 */
const cachedTokens = new WeakMap<CurrentToken, Map<string, CurrentToken | null>>()

/** True if the login can have a token for the target. */
export function isTargetOfLogin(token: CurrentToken, target: TokenTarget | null): boolean {
  return (
    isFirstTarget(token, target) || token.targets?.some((one) => isSameTarget(one, target)) === true
  )
}

function isFirstTarget(token: CurrentToken, target: TokenTarget | null): boolean {
  return target === null || isSameTarget(token.target ?? null, target)
}

/**
 * The token for the target, with the generation of the refresh that brought it. Null if there is
 * none yet.
 *
 * @param target null for the login's first token.
 */
export function tokenFor(
  token: CurrentToken | null,
  target: TokenTarget | null,
): CurrentToken | null {
  if (token === null || (token.since === undefined && isFirstTarget(token, target))) return token
  const tokensByTarget = cachedTokens.get(token) ?? new Map<string, CurrentToken | null>()
  cachedTokens.set(token, tokensByTarget)
  const key = target === null ? "" : keyOfTarget(target)
  const cachedToken = tokensByTarget.get(key)
  if (cachedToken !== undefined) return cachedToken
  const newToken = buildTokenFor(token, target)
  tokensByTarget.set(key, newToken)
  return newToken
}

function buildTokenFor(token: CurrentToken, target: TokenTarget | null): CurrentToken | null {
  const { others = [], since, ...first } = token
  if (isFirstTarget(token, target)) return { ...first, generation: since ?? token.generation }
  const other = others.find((otherToken) => isSameTarget(otherToken.target, target))
  if (other === undefined) return null
  const { since: generation, target: _, ...own } = other
  const { isDead: _ofFirst, ...common } = first
  return { ...common, ...own, generation }
}

/** Why the server gives no token for the target. Null if it didn't reject one. */
export function targetRejectionReason(
  token: CurrentToken | null,
  target: TokenTarget | null,
): string | null {
  const refusal = token?.refused?.find((refused) => isSameTarget(refused.target, target))
  return refusal?.cause ?? null
}
