/**
 * Serves the events over WebSockets (`GET /v1/ws`) and ignores what clients send there. Connects
 * other WebSockets to the API. `access.ts` decides which requests may open one.
 */

import type { IncomingMessage, Server } from "node:http"
import type { Duplex } from "node:stream"
import type { Socket } from "node:net"

import { admit, type AccessControlContext, isProblem, SUBPROTOCOL } from "./access.ts"
import type { AccountServices, AccountService } from "./accounts.ts"
import { proxyWebSocketToApi } from "./api-websocket.ts"
import { Dashboard, createWebSocketServer } from "./dashboard/server.ts"
import { type Problem, problem, problemAnswer, problemOf } from "./problem.ts"

/** The WebSocket status for a server that ends. Another one may take its place. */
const GOING_AWAY = 1_001

/** Serves all requests for a WebSocket. The dashboard answers those from its own pages. */
export function serveSockets(
  server: Server,
  services: AccountServices,
  guarded: AccessControlContext,
  dashboard: Dashboard,
): void {
  const sockets = createWebSocketServer(SUBPROTOCOL)
  server.on("upgrade", (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    socket.on("error", () => {})
    if (Dashboard.isAt(request.url ?? "")) {
      const refused = dashboard.upgrade(request, socket, head)
      if (refused !== null) refuse(socket, refused)
      return
    }
    const permit = admit(request.headers, socket, guarded, "use")
    if (isProblem(permit)) return refuse(socket, permit)
    if (!/^\/v1\/ws(?:\?|$)/.test(request.url ?? "")) {
      const opening = { request, socket, head }
      const join = async (service: AccountService): Promise<void> =>
        service.upstream === null
          ? refuse(socket, NOT_FOUND)
          : proxyWebSocketToApi(opening, service, service.upstream, permit)
      const fail = (error: unknown): void => refuse(socket, problemOf(error))
      services.openFor(permit, socket).then(join).catch(fail)
      return
    }
    const listen = ({ feed }: AccountService): void =>
      sockets.handleUpgrade(request, socket, head, (opened) => {
        // After an error the socket closes, and the event `close` handles that.
        opened.on("error", () => {})
        feed.add({
          permit,
          socket: request.socket as Socket,
          tell: ({ frame }) => opened.send(frame, { binary: false }),
          end: () => opened.close(GOING_AWAY),
        })
      })
    services.openFor(permit, socket).then(listen, () => socket.destroy())
  })
}

const NOT_FOUND = problem("NOT_FOUND", "there is no WebSocket here", "it is at /v1/ws")

function refuse(socket: Duplex, what: Problem): void {
  const { body, headers, status } = problemAnswer(what)
  const all = { ...headers, connection: "close", "content-length": body.length }
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}`)
  // A caller that never closes its side would keep one of the gateway's connections forever.
  socket.end([`HTTP/1.1 ${status} Refused`, ...lines, "", body].join("\r\n"), () =>
    socket.destroy(),
  )
}
