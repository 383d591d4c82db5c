/** Checks an authorization server and the keychain, outside of any refresh. */

export type { TokenEndpoint } from "../core/ports/token-endpoint.ts"
export { keychainAsks } from "../io/machine/keys/keychain.ts"
export { probeServer } from "../io/oauth/probe.ts"
export { tokenEndpoint } from "../io/oauth/token-endpoint.ts"
