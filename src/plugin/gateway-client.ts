/**
 * For packages: a client of the gateway that runs in browsers, and its rules for a caller's token.
 */

export {
  CATCH_UP_MS,
  findUnmetOptionAfterWait,
  findUnmetOption,
} from "../core/refresh/token-request.ts"
export type { Candidate } from "../core/refresh/token-request.ts"
export { GatewayClient } from "../io/wire/gateway-client.ts"
export { tokenFromJson } from "../io/wire/gateway.ts"
