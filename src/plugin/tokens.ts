/**
 * For packages: token versions and requirements. Needs no module of Node, so browsers can load it.
 */

export {
  CATCH_UP_MS,
  findUnmetOption,
  findUnmetOptionAfterWait,
} from "../core/refresh/token-request.ts"
export type { Candidate, TokenRequirement } from "../core/refresh/token-request.ts"
export { needsLoginFirst } from "../core/status/fail-fast.ts"
export { isOlder } from "../core/refresh/types.ts"
export type { Demand, TokenVersion } from "../core/refresh/types.ts"
