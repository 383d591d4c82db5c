/** The types of `getToken` and `idToken`: their options, and the tokens that they return. */

import type { TokenTarget } from "../core/oauth/targets.ts"
import type { CurrentToken } from "../core/ports/coordinator.ts"
import type { Unmet } from "../core/refresh/token-request.ts"
import { bound } from "../io/http/fetch.ts"
import { proverFor } from "../io/oauth/proofs.ts"

/**
 * An access token, ready to use. `epoch` counts the logins, and `generation` the refreshes since
 * the last login. The refresh token never leaves the cluster.
 */
export interface Token {
  readonly accessToken: string
  readonly tokenType: string
  /** Milliseconds since 1970. */
  readonly expiresAt: number
  readonly generation: number
  readonly epoch: number
  readonly scope: string | null
  /**
   * Where the token came from. `cache`: it was here already. `refresh`: this member refreshed.
   * `adopted`: another member refreshed. `gateway`: a gateway sent it.
   */
  readonly source: "cache" | "refresh" | "adopted" | "gateway"
  /**
   * The option of `getToken` that this token doesn't meet. No better token can be had at the
   * moment. Absent if the token meets them all.
   */
  readonly unmet?: Unmet | undefined
  /**
   * Only with `unmet`: when the same call will refresh, in ms since 1970. Until then it returns
   * this token again, to spare the server.
   */
  readonly refreshableAt?: number | undefined
}

export type { Unmet }

/**
 * Without `resource`, `audience` and `scope` you get the login's own token. With them you get the
 * token for that API or scope, which the login must have named (`login({ targets })`).
 *
 * Callers can't make the server refresh again and again. `minTtlMs` alone never replaces a token
 * that is less than a minute old. `force` and `rejected` cause at most five refreshes a minute on
 * all devices together. In these cases you get the current token, and {@link Token.unmet} names the
 * option that it doesn't meet.
 */
export interface GetTokenOptions extends TokenTarget {
  /**
   * How long the token must still be valid, in ms. The server may not issue tokens that live so
   * long: see {@link Token.unmet}.
   *
   * @defaultValue 0
   */
  readonly minTtlMs?: number | undefined
  /**
   * The access token that an API refused, or `sha256:HEX` of it. It is refreshed only if it is
   * still the current token.
   */
  readonly rejected?: string | undefined
  /**
   * `cached-only` never refreshes. `force` refreshes even if the current token is valid, for a user
   * who asks for a new one.
   *
   * @defaultValue "refresh-if-needed"
   */
  readonly mode?: "cached-only" | "refresh-if-needed" | "force" | undefined
  /** Ends only this caller's wait. A refresh in progress continues. */
  readonly signal?: AbortSignal | undefined
  /** The longest wait, in ms. @defaultValue 30_000 */
  readonly timeoutMs?: number | undefined
  /**
   * Makes one attempt, and fails with its reason. This suits short commands. Otherwise attempts are
   * repeated until `timeoutMs` is over.
   *
   * @defaultValue false
   */
  readonly failFast?: boolean | undefined
}

/**
 * An ID token says who the user is (OIDC Core section 2). Some programs ask for one, such as
 * Kubernetes. It contains personal data.
 */
export interface IdToken {
  readonly idToken: string
  /** Milliseconds since 1970. */
  readonly expiresAt: number
}

export type IdTokenOptions = Pick<GetTokenOptions, "minTtlMs" | "signal" | "timeoutMs">

/** Turns the coordinator's token into the form that applications get. */
export function publicToken(token: CurrentToken, source: Token["source"]): Token {
  const { accessToken, dpopKey, tokenType, expiresAtMs, generation, epoch, scope } = token
  const plain = { accessToken, tokenType, expiresAt: expiresAtMs, generation, epoch, scope, source }
  return dpopKey === undefined ? plain : bound(plain, proverFor(dpopKey))
}
