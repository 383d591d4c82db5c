/**
 * A remote MCP server on loopback that wants its own login, and its authorization server. Both
 * count what happens. The comparison with mcp-remote uses this file too, so it must not depend on
 * the test framework.
 */

import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"

import {
  type AuthorizationServer,
  startAuthorizationServer,
} from "../../../cluster/authorization-server/start.ts"

const METADATA = "/.well-known/oauth-protected-resource/mcp"
const SCOPES = ["read", "write"]
const SESSION = "mcp-session-id"

/**
 * It has the tools `read`, `write`, which needs the scope of that name, and `long`, whose response
 * has 8 MB.
 */
export class RemoteServer {
  readonly as: AuthorizationServer
  readonly url: string
  /** The token of each tool call that was answered. */
  readonly calls: string[] = []
  /** Rejects every token. */
  refusesAll = false
  /** Where callers have to log in. */
  issuer: string
  readonly #sessions = new Set<string>()
  readonly #refused = new Set<string>()
  readonly #close: () => void

  constructor(as: AuthorizationServer, url: string, close: () => void) {
    this.as = as
    this.issuer = as.issuer
    this.url = url
    this.#close = close
  }

  /** From now on this server rejects a token that it has accepted so far. */
  refuse(accessToken: string): void {
    this.#refused.add(accessToken)
  }

  /** Does what a restart would do. */
  forgetSessions(): void {
    this.#sessions.clear()
  }

  async close(): Promise<void> {
    this.#close()
    await this.as.close()
  }

  async answer(request: IncomingMessage, response: ServerResponse, body: string): Promise<void> {
    const json = (status: number, said: object, headers: object = {}): void => {
      response.writeHead(status, { "content-type": "application/json", ...headers })
      response.end(JSON.stringify(said))
    }
    if (request.url === METADATA) {
      const about = { authorization_servers: [this.issuer], scopes_supported: ["read"] }
      return json(200, { resource: this.url, ...about })
    }
    if (new URL(request.url ?? "", this.url).pathname !== "/mcp") return json(404, {})
    const { authorization = "" } = request.headers
    const token = authorization.replace("Bearer ", "")
    const isRefused = this.refusesAll || this.#refused.has(token)
    const scope = isRefused ? null : await this.#scopeOf(token)
    const metadata = `resource_metadata="${new URL(METADATA, this.url).href}"`
    if (scope === null) return json(401, {}, { "www-authenticate": `Bearer ${metadata}` })
    if (request.method !== "POST") return json(405, {})
    const { id, method, params } = JSON.parse(body)
    const session = String(request.headers[SESSION])
    if (method !== "initialize" && !this.#sessions.has(session)) return json(404, {})
    if (id === undefined) return void response.writeHead(202).end()
    const answer = (result: object, headers = {}): void =>
      json(200, { jsonrpc: "2.0", id, result }, headers)
    if (method === "initialize") {
      const begun = randomUUID()
      this.#sessions.add(begun)
      const about = { capabilities: { tools: {} }, serverInfo: { name: "remote", version: "1" } }
      return answer({ protocolVersion: "2025-11-25", ...about }, { [SESSION]: begun })
    }
    if (method !== "tools/call") return answer(method === "tools/list" ? { tools: [] } : {})
    if (params.name === "write" && !scope.includes("write")) {
      const more = `Bearer error="insufficient_scope", scope="write", ${metadata}`
      return json(403, {}, { "www-authenticate": more })
    }
    this.calls.push(token)
    const said = params.name === "long" ? "x".repeat(8_000_000) : "done"
    return answer({ content: [{ type: "text", text: said }] })
  }

  /** Returns null if the token is for another API, or has ended. */
  async #scopeOf(token: string): Promise<readonly string[] | null> {
    const { clients, introspectionEndpoint } = this.as
    const { clientId, clientSecret } = clients.basic
    const basic = [clientId, clientSecret ?? ""].map(encodeURIComponent).join(":")
    const answer = await fetch(introspectionEndpoint, {
      method: "POST",
      body: new URLSearchParams({ token }),
      headers: { authorization: `Basic ${Buffer.from(basic).toString("base64")}` },
    })
    const { active, aud, scope = "" } = (await answer.json()) as Readonly<Record<string, string>>
    return active && aud === this.url ? scope.split(" ") : null
  }
}

export async function startRemoteServer(): Promise<RemoteServer> {
  const as = await startAuthorizationServer({ apiScopes: SCOPES })
  const http = createServer((request, response) => {
    void text(request).then((body) => server.answer(request, response, body))
  })
  http.listen(0, "127.0.0.1")
  await once(http, "listening")
  const { port } = http.address() as AddressInfo
  const server = new RemoteServer(as, `http://127.0.0.1:${port}/mcp`, () => {
    http.close()
    http.closeAllConnections()
  })
  return server
}
