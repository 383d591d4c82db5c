/** Connects MCP clients to a remote server, with a login that already exists. */

export { bridge } from "./bridge.ts"
export { HttpBridge } from "./http-bridge.ts"
export { HttpClient } from "./http-client.ts"
export type { TokenSource } from "./http-client.ts"
export { SharedLogin } from "./shared-login.ts"
