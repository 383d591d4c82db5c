/** An API on loopback. The test decides which tokens it rejects, and sees every request. */

import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"

import { onTestFinished } from "vitest"

export interface ReceivedCall {
  readonly status: number
  readonly method: string
  readonly authorization: string | null
  readonly body: string
}

export interface Api {
  readonly url: string
  /** Every request, in the order of the responses. */
  readonly seen: readonly ReceivedCall[]
  /** From now on this token gets a 401. */
  refuse(accessToken: string): void
}

export interface ApiOptions {
  /** What the 401 says in addition to `Bearer`. */
  readonly challenge?: string
  /** Answers by path, for which no token is needed. */
  readonly open?: Readonly<Record<string, unknown>>
  /** Answers requests that were not rejected. */
  readonly answer?: Handler
}

export async function api(options: ApiOptions = {}): Promise<Api> {
  const { answer = echo, challenge = "", open = {} } = options
  const refused = new Set<string>()
  const seen: ReceivedCall[] = []
  const url = await serve(async (request, response, body) => {
    const { authorization = null } = request.headers
    const free = open[request.url ?? ""]
    if (free !== undefined) return void response.end(JSON.stringify(free))
    if (authorization === null || refused.has(authorization)) {
      response.writeHead(401, { "www-authenticate": `Bearer ${challenge}` }).end()
    } else await answer(request, response, body)
    seen.push({ status: response.statusCode, method: request.method ?? "", authorization, body })
  })
  return {
    url,
    seen,
    refuse: (accessToken) => void refused.add(`Bearer ${accessToken}`),
  }
}

type Handler = (request: IncomingMessage, response: ServerResponse, body: string) => unknown

/**
 * Starts any server on loopback until the test ends. @returns its address, which ends with a slash.
 */
export async function serve(handle: Handler): Promise<string> {
  const server = createServer((request, response) => {
    void text(request).then((body) => handle(request, response, body))
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  const { port } = server.address() as AddressInfo
  return `http://127.0.0.1:${port}/`
}

function echo(_request: IncomingMessage, response: ServerResponse, body: string): void {
  response.setHeader("content-type", "application/json")
  response.end(JSON.stringify({ body }))
}
