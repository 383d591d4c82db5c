/** What the token endpoint leaves in a program's file. `adopt` and `release` look for it there. */

export const TOKEN_PATH = "/oauth/token"

/**
 * The lifetime of a placeholder, for programs that expect one. Some save it, and `release` removes
 * it again.
 */
export const PLACEHOLDER_EXPIRY_FIELDS = { refresh_token_expires_in: 15_552_000 } as const
