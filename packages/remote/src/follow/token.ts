/**
 * Reads the access token from another tool's file, and decides when the token expires if the file
 * doesn't say so. The refresh token in the file is ignored, because only the other tool may use it.
 */

import { isJsonObject } from "#oauth/json"
import { ASSUMED_LIFETIME_SECONDS, unverifiedJwtClaims } from "#oauth/answers/lifetime"
import { readTokens } from "#oauth/answers/tokens"
import { readSavedTokens } from "#oauth/saved-expiry"

export interface BorrowedToken {
  readonly accessToken: string
  readonly tokenType: string
  /**
   * When the token expires (epoch ms), by the clock of this machine, on which the other tool runs
   * too.
   */
  readonly expiresAtMs: number
  /** The account to which the token belongs. Null if the file doesn't say so. */
  readonly subject: string | null
}

/**
 * @param value the object with the token: a token response, or a tool's variant of one.
 * @param savedAtMs when the tool wrote the file. A lifetime begins then at the latest.
 * @returns null if there is no usable token.
 */
export function readBorrowedToken(value: unknown, savedAtMs: number): BorrowedToken | null {
  if (!isJsonObject(value)) return null
  const { endsAtMs, hasAccessToken, lifetime, tokens } = readSavedTokens(value, {
    savedAtMs,
    reader: "follow",
  })
  if (!hasAccessToken) return null
  const { accessToken, tokenType } = tokens
  const { sub } = unverifiedJwtClaims(accessToken)
  const { seconds } = lifetime
  const expiresAtMs = endsAtMs ?? savedAtMs + (seconds ?? ASSUMED_LIFETIME_SECONDS) * 1_000
  const subject = tokens.subject ?? (typeof sub === "string" ? sub : null)
  return { accessToken, tokenType, expiresAtMs, subject }
}

/**
 * True if there is an access token anywhere in the document. Many tools keep several things in one
 * file.
 */
export function containsAccessToken(document: unknown, depth = 4): boolean {
  if (!isJsonObject(document)) return false
  if (readTokens(document).hasAccessToken) return true
  return depth > 0 && Object.values(document).some((value) => containsAccessToken(value, depth - 1))
}
