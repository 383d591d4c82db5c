/**
 * Connects a client's WebSocket to the API behind the gateway. The connection ends when the
 * client's secret is revoked, or when the login ends whose token opened it. The gateway doesn't
 * read the messages.
 */

import type { IncomingMessage } from "node:http"
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"

import { headersOf, forwardedHeaders } from "#http/headers"
import { apiProtocols, type Permit, SUBPROTOCOL } from "./access.ts"
import type { AccountService } from "./accounts.ts"
import { HOST_SCOPED_HEADERS, type Upstream } from "./proxy.ts"

/** A client's request for a WebSocket. */
export interface WebSocketUpgrade {
  readonly request: IncomingMessage
  readonly socket: Duplex
  /** The bytes that came after the request. */
  readonly head: Buffer
}

/**
 * @throws RequestProblem, QuorateError if the API didn't answer. The client has no response yet in
 *   that case.
 */
export async function proxyWebSocketToApi(
  { head, request, socket }: WebSocketUpgrade,
  { feed, session, tokens }: AccountService,
  upstream: Upstream,
  permit: Permit<"use">,
): Promise<void> {
  const gone = new AbortController()
  socket.once("close", () => gone.abort())
  const { epoch } = session.status()
  const protocols = apiProtocols(request.headers)
  const { answer, joined } = await upstream.upgrade(request, protocols, gone.signal)
  // If the API didn't open a WebSocket, it sent an ordinary answer. The client reads the body until
  // the connection closes, however the API marked the body's end.
  const passing =
    joined === null
      ? [...forwardedHeaders(answer), ["connection", "close"] as const]
      : headersOf(answer)
  const isPage = request.headers.origin !== undefined
  const lines = passing
    .filter(([name]) => !isPage || !HOST_SCOPED_HEADERS.has(name.toLowerCase()))
    .map(([name, value]) => `${name}: ${value}`)
  // A browser that offered protocols expects one of them in the response. If it offered only the
  // gateway's own, the API has seen none, and the gateway chooses.
  const isOwn = protocols.length === 0 && request.headers["sec-websocket-protocol"] !== undefined
  if (joined !== null && isOwn) lines.push(`sec-websocket-protocol: ${SUBPROTOCOL}`)
  const { statusCode = 502, statusMessage = "" } = answer
  socket.write([`HTTP/1.1 ${statusCode} ${statusMessage}`, ...lines, "", ""].join("\r\n"))
  if (joined === null) return void answer.pipe(socket)
  const end = (): void => {
    socket.destroy()
    joined.socket.destroy()
  }
  for (const side of [socket, joined.socket]) side.on("error", end).on("close", end)
  socket.write(joined.head)
  joined.socket.write(head)
  socket.pipe(joined.socket).pipe(socket)
  feed.add({
    permit,
    socket: request.socket as Socket,
    tell: () => {
      if (tokens.hasLoginEnded || session.status().epoch !== epoch) end()
    },
    end,
  })
}
