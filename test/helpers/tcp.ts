import { createServer as createNetServer, type Server, type Socket } from "node:net"

/**
 * A server whose clients may hang up at any moment. Without a listener, the reset of an accepted
 * socket is an uncaught exception, which fails the whole run.
 */
export function createServer(accept: (socket: Socket) => void = () => {}): Server {
  return createNetServer((socket) => accept(socket.on("error", () => {})))
}
