/**
 * Decides which tokens the next pair has. A refresh brings one access token, for the target that
 * its request named, and perhaps an ID token. The others are carried over from the previous pair
 * while they are valid. The newest refresh token is used in any case.
 */

import { ASSUMED_LIFETIME_SECONDS, unverifiedJwtClaims } from "../../core/oauth/answers/lifetime.ts"
import { isSameTarget, type TokenTarget } from "../../core/oauth/targets.ts"
import type { TokenResponse } from "../../core/oauth/types.ts"
import type { TokenPair } from "../../core/refresh/types.ts"
import { type DateErrors, idTokenEndMs } from "../../core/time/token-dates.ts"
import type { AccessBox, TokenExtras, OtherToken, TokenLife } from "../state/access-box.ts"

interface NextTokens {
  /** The pair's own tokens, in the form of a response that brings them. */
  readonly tokens: TokenResponse
  readonly extras: TokenExtras
}

interface AnsweredRefresh {
  /**
   * The pair whose refresh token was sent, and the tokens stored with its access token. `box` is
   * null if this member can't open it.
   */
  readonly before: Pick<TokenPair, "generation" | "issuedAtMs" | "lifetimeMs" | "scope">
  readonly box: AccessBox | null
  /** How much older those tokens may be than their dates say. */
  readonly errors: DateErrors
  readonly tokens: TokenResponse
  /**
   * The target that the request named. Null if it named none, because the refresh was for the
   * login's first token. Undefined if that isn't known any more.
   */
  readonly target: TokenTarget | null | undefined
  readonly issuedAtMs: number
}

export function mergeRefreshedTokens(refresh: AnsweredRefresh): NextTokens {
  const { before, box, errors, issuedAtMs } = refresh
  const next = mergeAccessTokens(refresh)
  const idToken = box?.idToken ?? null
  if (next.tokens.idToken !== undefined || idToken === null) return next
  const idTokenEndsAtMs = idTokenEndMs({ ...box, idToken }, before.issuedAtMs, errors)
  if (idTokenEndsAtMs <= issuedAtMs) return next
  return { tokens: { ...next.tokens, idToken }, extras: { ...next.extras, idTokenEndsAtMs } }
}

function mergeAccessTokens(refresh: AnsweredRefresh): NextTokens {
  const { before, box, errors, issuedAtMs, target, tokens } = refresh
  const since = before.generation + 1
  const isLiving = (life: TokenLife): boolean => life.issuedAtMs + life.lifetimeMs > issuedAtMs
  const living = (box?.others ?? []).map((other) => aged(other, errors)).filter(isLiving)
  // An omitted scope means that it is the one that was asked for (RFC 6749 §5.1, §6).
  if (target === null) {
    const scope = tokens.scope ?? before.scope
    const lost = scopeLost([before.scope, box?.lostScope], scope)
    return { tokens: { ...tokens, scope }, extras: { others: living, ...lost } }
  }
  const first = firstTokenFromBefore(refresh)
  // If it is unknown for which API the new access token is, the token is dropped, because callers
  // must never get it. Another one is fetched when it is needed.
  if (target === undefined || tokens.accessToken === "" || isOfFirst(tokens, first.tokens, target))
    return { tokens: { ...tokens, ...first.tokens }, extras: { ...first.extras, others: living } }
  const { accessToken, expiresInSeconds, scope, tokenType } = tokens
  const lifetimeMs = (expiresInSeconds ?? ASSUMED_LIFETIME_SECONDS) * 1_000
  const next: OtherToken = {
    target,
    accessToken,
    tokenType,
    scope: scope ?? target.scope ?? null,
    since,
    issuedAtMs,
    lifetimeMs,
  }
  const others = [next, ...living.filter((other) => !isSameTarget(other.target, target))]
  return { tokens: { ...tokens, ...first.tokens }, extras: { ...first.extras, others } }
}

function aged<Life extends TokenLife>(life: Life, { pairErrorMs }: DateErrors): Life {
  return { ...life, issuedAtMs: life.issuedAtMs - pairErrorMs }
}

/**
 * These words ask for parts of the server's response. They allow nothing at an API. Google repeats
 * the last two as URLs.
 */
const NO_RIGHTS = new Set(["", "openid", "offline_access", "email", "profile"])

/** Returns the permissions that the login had before and has lost. */
function scopeLost(
  before: readonly (string | null | undefined)[],
  now: string | null,
): Pick<TokenExtras, "lostScope"> {
  const wordsOf = (scope: string | null | undefined): readonly string[] =>
    (scope ?? "").split(/[ ,]+/).filter((word) => !NO_RIGHTS.has(word))
  const remaining = new Set(wordsOf(now))
  const lost = new Set(before.flatMap(wordsOf).filter((word) => !remaining.has(word)))
  return lost.size === 0 ? {} : { lostScope: [...lost].join(" ") }
}

type OwnTokens = Pick<TokenResponse, "accessToken" | "tokenType" | "expiresInSeconds" | "scope">

/** The login's first token, taken over from the pair before, with the rest of its lifetime. */
function firstTokenFromBefore({ before, box, errors, issuedAtMs: nowMs }: AnsweredRefresh): {
  readonly tokens: OwnTokens
  readonly extras: TokenExtras
} {
  const { generation: since, issuedAtMs, lifetimeMs, scope } = before
  const life = aged(box?.life ?? { since, issuedAtMs, lifetimeMs }, errors)
  const leftMs = Math.max(0, life.issuedAtMs + life.lifetimeMs - nowMs)
  const { accessToken = "", tokenType = "Bearer" } = box ?? {}
  const expiresInSeconds = Math.floor(leftMs / 1_000)
  const extras = { life, lostScope: box?.lostScope }
  return { tokens: { accessToken, tokenType, expiresInSeconds, scope }, extras }
}

/**
 * True if the server ignored the target and gave a token for the API of the login's first token.
 * Only a JWT names its API, and perhaps by another name than the request.
 */
function isOfFirst(
  { accessToken }: TokenResponse,
  first: OwnTokens,
  { audience, resource }: TokenTarget,
): boolean {
  const named = resource ?? audience
  const audiences = audiencesOf(accessToken)
  if (named === undefined || audiences.length === 0 || audiences.includes(named)) return false
  return JSON.stringify(audiences) === JSON.stringify(audiencesOf(first.accessToken))
}

function audiencesOf(accessToken: string): readonly unknown[] {
  const { aud = [] } = unverifiedJwtClaims(accessToken)
  return Array.isArray(aud) ? aud : [aud]
}
