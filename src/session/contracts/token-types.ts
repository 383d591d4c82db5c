/** The types of `getToken` and `idToken`: their options, and the tokens that they return. */

import { omitUndefined } from "../../core/base/defined.ts"
import { expiryDateMs } from "../../core/base/expiry.ts"
import type { TokenTarget } from "../../core/oauth/targets.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { CurrentToken } from "../../core/ports/coordinator.ts"
import type { UnmetOption } from "../../core/refresh/token-request.ts"
import { bound } from "../../io/http/authorization.ts"
import { withIssueTime } from "../../io/http/token-age.ts"
import { cachedProofSigner } from "../../io/oauth/proofs.ts"

/**
 * An access token. `epoch` identifies the login, and `generation` the token pair within it. The
 * refresh token never leaves the cluster.
 */
export interface Token {
  /** The access token. It is a secret: keep it out of logs. */
  readonly accessToken: string
  /** The scheme of the `Authorization` header, such as `Bearer` or `DPoP`. */
  readonly tokenType: string
  /** Milliseconds since 1970, by this machine's clock at the time of the call. */
  readonly expiresAt: number
  /** The number of the token pair within its epoch. Each refresh raises it. */
  readonly generation: number
  /** The number of the login. Each new login raises it. */
  readonly epoch: number
  /** The granted scope, separated by spaces. Null if it is unknown. */
  readonly scope: string | null
  /**
   * The account's stable ID: the `sub` of the login's ID token. Together with `issuer` it identifies
   * the account, so keep each account's data under both. Absent if the server names none, as
   * without the scope `openid`.
   */
  readonly subject?: string | undefined
  /**
   * The server at which `subject` is unique: the provider's `issuer`, or else its token endpoint.
   * Absent without `subject`, and with `follow`.
   */
  readonly issuer?: string | undefined
  /**
   * Where the token came from. `cache`: this member already had it. `refresh`: this member
   * refreshed. `adopted`: another member refreshed. `gateway`: a gateway sent it.
   */
  readonly source: "cache" | "refresh" | "adopted" | "gateway"
  /**
   * The option of `getToken` that this token doesn't satisfy, when no better token is currently
   * available. Absent if it satisfies all of them.
   */
  readonly unmet?: UnmetOption | undefined
  /**
   * Set together with `unmet`: the time from which the same call will refresh, in ms since 1970.
   * Until then it returns this token, to limit the load on the authorization server.
   */
  readonly refreshableAt?: number | undefined
}

export type { UnmetOption }

/**
 * By default, `getToken` returns the login's main access token. With `resource`, `audience` or
 * `scope` it returns the token for that target, which must have been listed in
 * `login({ targets })`.
 *
 * Refreshes are rate limited. `minTtlMs` alone never replaces a token that is less than a minute
 * old. `force` and `rejected` cause at most five refreshes a minute across all devices. When a
 * limit applies, you get the current token, and {@link Token.unmet} says which option it doesn't
 * satisfy.
 */
export interface GetTokenOptions extends TokenTarget {
  /**
   * The minimum remaining lifetime of the token, in ms. The authorization server may not issue
   * tokens that last this long: see {@link Token.unmet}.
   *
   * @defaultValue 0
   */
  readonly minTtlMs?: number | undefined
  /**
   * An access token that an API rejected, or its hash as `sha256:HEX`. It is refreshed only if it
   * is still the current token.
   */
  readonly rejected?: string | undefined
  /**
   * `cached-only` never refreshes. `force` refreshes even if the current token is valid, and is
   * meant for an explicit request by the user. It accepts a token that another device got about two
   * seconds before the call, or later.
   *
   * @defaultValue "refresh-if-needed"
   */
  readonly mode?: "cached-only" | "refresh-if-needed" | "force" | undefined
  /** Aborts only this caller's wait. A refresh in progress continues. */
  readonly signal?: AbortSignal | undefined
  /** The maximum wait, in ms. @defaultValue 30_000 */
  readonly timeoutMs?: number | undefined
  /**
   * Makes a single attempt and fails with its cause, which suits short-lived commands. A search
   * for a quorum fails after 5 s if too few voters can be reached, and an election among devices
   * after 15 s. Without this option, quorate retries until `timeoutMs` has elapsed.
   *
   * @defaultValue the session's option `failFast`
   */
  readonly failFast?: boolean | undefined
}

/** The options of `session.for`. */
export interface ViewOptions extends TokenTarget {
  /**
   * A token of this session, or an `issuer` and a `subject`. While another account is logged in,
   * the view's calls throw `DECLINED` with the problem `other_account`, and its `token` events are
   * null. A token without a subject stands for its own login only.
   */
  readonly account?: Pick<Token, "issuer" | "subject">
}

/**
 * An ID token identifies the user (OIDC Core section 2), and contains personal data. Some services,
 * such as Kubernetes, require one.
 */
export interface IdToken {
  /** The ID token, as a JWT. */
  readonly idToken: string
  /** Milliseconds since 1970. */
  readonly expiresAt: number
}

export type IdTokenOptions = Pick<GetTokenOptions, "minTtlMs" | "signal" | "timeoutMs">

/** Turns the coordinator's token into the form that applications get. */
export function publicToken(token: CurrentToken, source: Token["source"], clock: Clock): Token {
  const { accessToken, dpopKey, tokenType, generation, epoch, lifetimeMs, scope } = token
  const expiresAt = expiryDateMs(token, clock)
  const owner = omitUndefined({ subject: token.subject, issuer: token.issuer })
  const plain = { accessToken, tokenType, expiresAt, generation, epoch, scope, source, ...owner }
  const whole = dpopKey === undefined ? plain : bound(plain, cachedProofSigner(dpopKey))
  return withIssueTime(whole, lifetimeMs === undefined ? undefined : expiresAt - lifetimeMs)
}
