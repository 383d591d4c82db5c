/**
 * Serves several remote MCP servers at one local address, for clients that take a URL. Each server
 * has its own path. The gateway's rules decide which requests are admitted.
 */

import { createServer, type IncomingMessage, type ServerResponse } from "node:http"

import { limitKeylessBytes } from "#http/keyless-bytes"
import { admit, type AccessControlContext, hasClientSecret, isProblem } from "./access.ts"
import { requestCounter } from "./client-limits.ts"
import { ClientFiles } from "./clients.ts"
import { type ListenAddress, listenAtAddress } from "./listen-address.ts"
import { type Problem, problem, problemOf } from "./problem.ts"

interface McpServersOptions {
  readonly place: ListenAddress
  /** The folder with the clients' secrets. */
  readonly clients: string
  /** Returns the remote server with this name, or null if there is none. */
  readonly remote: (name: string) => RemoteMcpServer | null
}

export interface RemoteMcpServer {
  /** @param query the query of the request's URL. */
  answer(request: IncomingMessage, response: ServerResponse, query: string): Promise<void>
  close(): void
}

/**
 * Returns the address, and a function that ends the server.
 *
 * @throws QuorateError `CANNOT_LISTEN`.
 */
export async function serveMcpServers(
  options: McpServersOptions,
): Promise<{ readonly url: string; close(): void }> {
  const guarded: AccessControlContext = {
    clients: new ClientFiles(options.clients),
    countRequest: requestCounter(),
    own: "default",
    hosts: options.place.type === "unix" ? null : new Set(),
    origins: new Set(),
    secure: false,
  }
  const opened = new Map<string, RemoteMcpServer>()
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { headers, url = "/" } = request
    const permit = admit(headers, response, guarded, "use")
    if (isProblem(permit)) return refuse(response, permit)
    const [, name = "", query = ""] = /^\/([\w.-]+)(\?.*)?$/.exec(url) ?? []
    const server = opened.get(name) ?? options.remote(name)
    if (server === null) return refuse(response, NOT_FOUND)
    opened.set(name, server)
    await server.answer(request, response, query)
  }
  const server = createServer((request, response) => {
    answer(request, response).catch((error: unknown) => refuse(response, problemOf(error)))
  })
  limitKeylessBytes(server, { hasKey: ({ headers }) => hasClientSecret(headers, guarded.clients) })
  const url = await listenAtAddress(server, options.place, false)
  return {
    url,
    close() {
      for (const remote of opened.values()) remote.close()
      server.close()
      server.closeAllConnections()
    },
  }
}

const NOT_FOUND = problem("NOT_FOUND", "no MCP server has this name", "see `quorate mcp list`")

function refuse(response: ServerResponse, { code, hint, message, status }: Problem): void {
  if (response.headersSent) return void response.destroy()
  response.writeHead(status, { "content-type": "application/problem+json" })
  response.end(JSON.stringify({ status, code, title: message, detail: hint }))
}
