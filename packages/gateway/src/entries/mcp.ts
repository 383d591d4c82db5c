/** Serves MCP servers over HTTP, to clients that have a secret of the gateway. */

export { serveMcpServers } from "../mcp-servers.ts"
export type { RemoteMcpServer } from "../mcp-servers.ts"
