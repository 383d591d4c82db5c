/**
 * Tells the senders of requests how old a token is. The replicas of an API may reject a new token
 * until they have learned of it.
 */

/** For this long after its issue, in ms, a token may be unknown to an API. */
const NEW_MS = 10_000

/** The symbol is registered, because an application may contain two copies of this module. */
const ISSUED_AT = Symbol.for("quorate issue time")

/**
 * Records when the token was issued, in ms since 1970. The property isn't enumerable, so it is never
 * printed, compared or copied.
 */
export function withIssueTime<T extends object>(token: T, atMs: number | undefined): T {
  return atMs === undefined ? token : Object.defineProperty(token, ISSUED_AT, { value: atMs })
}

/**
 * @param isReplacement true if the token has just replaced a rejected one. That decides if its
 *   issue time is unknown, as it is for a gateway's token.
 */
export function isNewToken(token: object, isReplacement: boolean): boolean {
  const atMs = (token as { readonly [ISSUED_AT]?: number })[ISSUED_AT]
  return atMs === undefined ? isReplacement : Date.now() - atMs < NEW_MS
}
