/**
 * Limits how many bytes an HTTP server reads from a connection on which no request had a key. Node
 * limits only the names and values of headers. It would read any number of blank lines, spaces,
 * leading zeros of a length, further requests, and bodies that nobody has asked for.
 */

import type { IncomingMessage, Server, ServerResponse } from "node:http"
import type { Socket } from "node:net"

/**
 * After this many bytes, the next response ends the connection in good order. So a health check
 * that keeps its connection never meets the limit below.
 */
const KEEP_ALIVE_BYTES_MAX = 32_768
const BYTES_MAX = 131_072
/**
 * The `maxHeaderSize` of a server that a browser visits on loopback. Cookies ignore ports, so it
 * gets those of all local servers. Beyond this size it responds with 431, before it stops reading.
 */
export const BROWSER_HEADER_BYTES_MAX: number = BYTES_MAX - 8_192
/** How long a caller has to read its response, in ms. A reset could discard that. */
const LINGER_MS = 2_000

export interface KeylessOptions {
  /** Returns true if the request has a valid key. @defaultValue no request has one */
  readonly hasKey?: (request: IncomingMessage) => boolean
  /** True for an HTTPS server. @defaultValue false */
  readonly isTls?: boolean
}

/** Call this once the server has its listener for `upgrade`, if it gets one. */
export function limitKeylessBytes(server: Server, { hasKey, isTls }: KeylessOptions = {}): void {
  const keyless = new WeakMap<Socket, { bytes: number; readonly release: () => void }>()
  server.on(isTls === true ? "secureConnection" : "connection", (socket: Socket) => {
    const count = (chunk: Uint8Array): void => {
      counted.bytes += chunk.length
      if (counted.bytes <= BYTES_MAX || !keyless.has(socket)) return
      counted.release()
      stopReading(socket)
    }
    const release = (): void => {
      keyless.delete(socket)
      socket.off("data", count)
    }
    const counted = { bytes: 0, release }
    keyless.set(socket, counted)
    socket.on("data", count)
  })
  const check = (request: IncomingMessage): void => {
    const counted = keyless.get(request.socket)
    if (counted !== undefined && hasKey?.(request) === true) counted.release()
  }
  server.prependListener("request", (request: IncomingMessage, response: ServerResponse) => {
    check(request)
    const { bytes = 0 } = keyless.get(request.socket) ?? {}
    if (bytes > KEEP_ALIVE_BYTES_MAX) response.shouldKeepAlive = false
  })
  // A first listener would keep Node from treating such a request as an ordinary one.
  if (server.listenerCount("upgrade") > 0) server.prependListener("upgrade", check)
}

function stopReading(socket: Socket): void {
  // Node resumes the socket whenever it wants more of a body.
  socket.pause().on("resume", () => socket.pause())
  setTimeout(() => socket.destroy(), LINGER_MS).unref()
}
