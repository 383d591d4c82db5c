/** Reads and compares scopes (RFC 6749 §3.3), whose order has no meaning. */

/** Some servers, such as GitHub, separate scopes with commas. */
export function scopesIn(scope: string | null | undefined): readonly string[] {
  return scope?.split(/[ ,]+/).filter((name) => name !== "") ?? []
}

/**
 * Returns the wanted scopes that a login has neither requested nor been granted. One that it
 * requested in vain was declined, and the user isn't asked for it again.
 */
export function unrequestedScope(
  wanted: string | null,
  login: { readonly requested: string | null; readonly granted: string | null },
): string | undefined {
  const known = new Set([...scopesIn(login.requested), ...scopesIn(login.granted)])
  const missing = new Set(scopesIn(wanted).filter((name) => !known.has(name)))
  return missing.size === 0 ? undefined : [...missing].join(" ")
}
