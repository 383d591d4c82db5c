export type { TokenFields } from "./token-file/types.ts"
export { validTokens } from "./token-file/valid-tokens.ts"
