/** Lets oauth4webapi accept an ID token despite a wrong clock or a wrong encoding. */

import { type Client, clockTolerance } from "oauth4webapi"

import { serverNowMs } from "../../core/oauth/answers/headers.ts"

/** The default of oauth4webapi. */
const TOLERANCE_SECONDS = 30

/**
 * Returns the client for checking a response with these headers. An ID token may be valid by the
 * response's `Date` or by this machine's clock, because either one can be the wrong one.
 */
export function withServerTime(
  client: Client,
  headers: readonly (readonly [string, string])[],
): Client {
  const nowMs = Date.now()
  const offsetSeconds = Math.abs(serverNowMs(headers, nowMs) - nowMs) / 1_000
  return { ...client, [clockTolerance]: TOLERANCE_SECONDS + Math.ceil(offsetSeconds) }
}

/**
 * Returns the ID token in Base64url and UTF-8 (RFC 7519 §7.2), because some servers use standard
 * Base64 or Latin-1. The signature may no longer match, so the result is only for checking the
 * claims. TLS vouches for them instead (OpenID Connect Core §3.1.3.7).
 */
export function inStandardEncoding(idToken: unknown): unknown {
  if (typeof idToken !== "string") return idToken
  const recoded = (part: string): string =>
    Buffer.from(Buffer.from(part, "base64").toString()).toString("base64url")
  return idToken.split(".").map(recoded).join(".")
}
