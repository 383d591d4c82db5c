/** The token in a profile's cache. `quorate token` loads only this module while that is valid. */

export { cachedToken, readCachedToken, readStoredLogin } from "../session/profile/cached-token.ts"
export type { StoredLogin } from "../session/profile/cached-token.ts"
export { tokenFits } from "../session/tokens/token-match.ts"
