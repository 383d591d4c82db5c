/**
 * Reads the fields of a token response (RFC 6749 §5.1). It accepts any spelling of their names, a
 * list of scopes, and numbers as text. Every response and every file with tokens is read here. This
 * file decides which fields can be used. It doesn't decide whether the old refresh token was used
 * up.
 */

import { type FieldFinder, fieldFinder, firstText, isAbsent, type JsonObject } from "../json.ts"
import {
  unverifiedJwtClaims,
  jwtExpiryMs,
  type Lifetime,
  readLifetime,
  secondsLeft,
  parseLifetimeSeconds,
} from "./lifetime.ts"
import { utf8Length } from "../text.ts"
import { serverFieldsIn } from "./server-fields.ts"
import type { TokenResponse } from "../types.ts"

export interface ParsedTokens {
  /** If there is no usable access token, `accessToken` is empty and expires at once. */
  readonly tokens: TokenResponse
  /** The fields that exist but can't be used, apart from the tokens and their lifetime. */
  readonly faults: readonly ("scope" | "token_type")[]
  /** True if there was a usable access token. */
  readonly hasAccessToken: boolean
  /** The lifetime of the access token, for callers that know how old the text is. */
  readonly lifetime: Lifetime
}

/**
 * Tokens consist of visible ASCII characters (RFC 6749 appendix A). Other characters, such as a
 * line break, could add a header to a request.
 */
const VISIBLE = /^[\x20-\x7e]+$/
/** The words before a token in a header. A server or a user may have copied the whole header. */
const SCHEME = /^(?:authorization: *)?bearer +/i
/**
 * How long the tokens and the scope of one pair may be together, in bytes. A log entry may have
 * 65,536 bytes, and contains some other fields. The longest access tokens that are in use, with
 * hundreds of groups in them, need a quarter of this.
 */
export const PAIR_BYTES_MAX = 60_000
/** The longest ID token to keep. That is enough for one with hundreds of groups. */
export const ID_TOKEN_LENGTH_MAX = 16_384
/** The longest `sub` to keep. OIDC Core §2 allows only 255 characters. */
const SUBJECT_LENGTH_MAX = 2_048

/**
 * The names of the refresh token's lifetime that GitHub, QuickBooks, Keycloak and
 * draft-ietf-oauth-refresh-token-expiration-03 use.
 */
const REFRESH_LIFETIMES = [
  "refresh_token_expires_in",
  "x_refresh_token_expires_in",
  "refresh_expires_in",
  "refresh_token_timeout",
  "authorization_expires_in",
] as const

/** True if these texts fit into one log entry together. */
export function fitsInLogEntry(...texts: readonly (string | null)[]): boolean {
  return utf8Length(texts.join("")) <= PAIR_BYTES_MAX
}

/**
 * @param nowMs when the response came, epoch ms. Null if that isn't known. Then a date doesn't say
 *   how long the token is still valid, and is ignored.
 */
export function readTokens(body: JsonObject, nowMs: number | null = null): ParsedTokens {
  const fields = fieldFinder(body)
  const faults: ParsedTokens["faults"][number][] = []
  const given = fields("access_token", "token")[0]
  const accessToken = nonEmptyText(given)?.replace(SCHEME, "") ?? null
  const usable = accessToken !== null && VISIBLE.test(accessToken)
  const tokenType = readTokenType(fields("token_type")[0])
  if (tokenType === null) faults.push("token_type")

  // Some servers send null if the refresh token stays the same, for instance Notion.
  const refreshToken = firstText(fields("refresh_token")) ?? null
  const lifetime = readLifetime(fields, accessToken ?? "")
  const [anyScope] = fields("scope", "scopes")
  const scope = scopeOf(anyScope)
  if (scope === null && !isAbsent(anyScope)) faults.push("scope")
  const [idToken] = fields("id_token")

  const serverFields = serverFieldsIn(body)

  const left =
    nowMs === null ? secondsLeft({ ...lifetime, endsAtMs: null }, 0) : secondsLeft(lifetime, nowMs)
  const tokens: TokenResponse = {
    accessToken: usable ? accessToken : "",
    tokenType: tokenType ?? "Bearer",
    refreshToken,
    expiresInSeconds: usable ? left : 0,
    scope,
    refreshExpiresInSeconds: refreshLifetime(fields),
    subject: subjectOf(idToken),
    ...idTokenIn(idToken),
    ...(serverFields !== undefined && { serverFields }),
  }
  return { tokens, faults, hasAccessToken: usable, lifetime }
}

/**
 * Returns the token type as it is written in an `Authorization` header. Servers may write it in
 * capitals or small letters (RFC 6749 §7.1).
 */
function readTokenType(value: unknown): string | null {
  if (typeof value !== "string") return null
  const type = value.trim().toLowerCase()
  if (type === "bearer") return "Bearer"
  return type === "dpop" ? "DPoP" : null
}

/**
 * Returns the scope as text. According to RFC 6749 §3.3 it is a text, but some servers and many
 * files have a list.
 */
function scopeOf(value: unknown): string | null {
  if (typeof value === "string") return value
  const isList = Array.isArray(value) && value.every((one) => typeof one === "string")
  return isList ? value.join(" ") : null
}

function refreshLifetime(fields: FieldFinder): number | null {
  // Keycloak sends 0 if the refresh token doesn't expire by itself.
  const seconds = fields(...REFRESH_LIFETIMES).flatMap((value) => parseLifetimeSeconds(value) || [])
  return seconds.length === 0 ? null : Math.min(...seconds)
}

/**
 * Returns `sub` of an ID token (OIDC Core §2). The signature isn't checked, because the token came
 * from the issuer itself over TLS.
 */
function subjectOf(idToken: unknown): string | null {
  const subject = nonEmptyText(unverifiedJwtClaims(idToken)["sub"])
  return subject !== null && subject.length <= SUBJECT_LENGTH_MAX ? subject : null
}

function idTokenIn(value: unknown): Pick<TokenResponse, "idToken"> {
  const text = nonEmptyText(value)
  const isUsable = text !== null && text.length <= ID_TOKEN_LENGTH_MAX && VISIBLE.test(text)
  return isUsable && jwtExpiryMs(text) !== null ? { idToken: text } : {}
}

function nonEmptyText(value: unknown): string | null {
  return typeof value === "string" && value !== "" ? value : null
}
