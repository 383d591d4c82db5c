/**
 * What `quorate refresh` needs. The entries for applications are `index.ts` and
 * `token-file/index.ts`.
 */

export { refreshFile } from "./token-file/index.ts"
export type { TokenFields } from "./token-file/index.ts"
export { readFileTokens } from "./token-file/token-fields.ts"
