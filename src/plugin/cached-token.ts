/** For packages: the access token in a profile's cache, without opening a session. */

export { readCachedToken } from "../session/profile/cached-token.ts"
