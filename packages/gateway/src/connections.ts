/**
 * Limits how many connections a gateway has open. When there is no room for another one, the
 * connection that has been silent for longest is closed, so a program that opens thousands of
 * connections and sends nothing cannot keep the clients out.
 */

import type { IncomingMessage, Server, ServerResponse } from "node:http"
import type { Socket } from "node:net"

type Key = string | Socket

/** @param most how many connections the server may have open. */
export function limitConnections(server: Server, most: number): void {
  const open = new Map<Key, Socket>()
  // Connections without a request in progress. The one that has been silent for longest comes
  // first.
  const silent = new Set<Key>()
  const forget = (key: Key): void => {
    open.delete(key)
    silent.delete(key)
  }
  server.on("connection", (socket: Socket) => {
    const key = connectionKey(socket)
    open.set(key, socket)
    silent.add(key)
    socket.once("close", () => forget(key))
    if (open.size <= most) return
    // If all others have a request in progress, this is the new connection itself.
    const [oldest = key] = silent
    open.get(oldest)?.destroy()
    forget(oldest)
  })
  server.on("request", (request: IncomingMessage, response: ServerResponse) => {
    const key = connectionKey(request.socket)
    silent.delete(key)
    // Only listen for `finish`, because the connection ends too if a response breaks off.
    response.once("finish", () => {
      if (open.has(key)) silent.add(key)
    })
  })
  server.on("upgrade", (request: IncomingMessage) => silent.delete(connectionKey(request.socket)))
}

/**
 * With TLS, a request and its connection have different socket objects, but the same remote port.
 */
function connectionKey(socket: Socket): Key {
  const { remoteAddress, remotePort } = socket
  return remotePort === undefined ? socket : `${remoteAddress} ${remotePort}`
}
