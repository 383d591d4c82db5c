/** For packages: keeping a consumer supplied that never asks for a token itself. */

export { followToken } from "../session/tokens/follow-token.ts"
