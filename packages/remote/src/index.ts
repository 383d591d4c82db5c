/**
 * The part of the gateway's client that also runs in browsers, and the form of a token that it
 * shares with the gateway.
 */

export { GatewayClient } from "./gateway/client.ts"
export { etagOf, isOtherCluster, tokenFromJson } from "./gateway/wire.ts"
