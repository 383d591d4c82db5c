/**
 * Starts a gateway. The modules in `entries` serve commands that don't, and load no HTTP server.
 */

export { parseUpstream } from "./proxy.ts"
export { startGateway } from "./server.ts"
export type { Gateway, GatewayOptions } from "./server.ts"
export { UserClients } from "./user-clients.ts"
