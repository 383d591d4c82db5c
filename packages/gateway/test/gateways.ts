/** Starts a gateway in front of a real session, and clients that see what any client would see. */

import { request } from "node:http"
import { connect } from "node:net"
import { join } from "node:path"

import { onTestFinished, vi } from "vitest"

import { readOrCreateClientSecret } from "../src/clients.ts"
import { type Gateway, type GatewayOptions, startGateway } from "../src/server.ts"
import type { Session } from "../../../src/index.ts"
import type { AuthorizationServerOptions } from "../../../cluster/authorization-server/start.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { directory, loggedIn, server } from "../../../test/session/profiles.ts"

/** Waits until the check passes. */
export function soon(check: () => unknown): Promise<unknown> {
  return vi.waitFor(check)
}

export interface Served {
  readonly as: Awaited<ReturnType<typeof server>>
  readonly session: Session
  readonly gateway: Gateway
  /** The secret of the client `default`. */
  readonly secret: string
  readonly clients: string
  /** Sends a request with the secret, unless `init` says otherwise. */
  readonly ask: (path: string, init?: RequestInit) => Promise<Response>
}

/** Starts a gateway for a new profile that is logged in. */
export async function served(
  options: Partial<GatewayOptions> = {},
  authority: AuthorizationServerOptions = {},
): Promise<Served> {
  const as = await server(authority)
  const { session } = await loggedIn(as)
  return { as, session, ...(await inFrontOf(session, options)) }
}

/** Starts a gateway with one client. */
export async function inFrontOf(
  session: Session,
  options: Partial<GatewayOptions> = {},
): Promise<Omit<Served, "as" | "session">> {
  const clients = join(directory(), "gateway")
  const secret = readOrCreateClientSecret(clients, "default")
  const gateway = await gatewayOf(session, { clients, ...options })
  const ask = (path: string, init: RequestInit = {}): Promise<Response> => {
    const headers = new Headers(init.headers)
    if (!headers.has("authorization")) headers.set("authorization", `Bearer ${secret}`)
    return fetch(`${gateway.url}${path}`, { ...init, headers })
  }
  return { gateway, secret, clients, ask }
}

export async function gatewayOf(
  session: Session,
  options: Partial<GatewayOptions> & Pick<GatewayOptions, "clients">,
): Promise<Gateway> {
  const gateway = await startGateway(session, {
    // Some tests close the gateway, and then start another one at the same port.
    place: { type: "tcp", host: "127.0.0.1", port: await freePort() },
    tls: null,
    hosts: [],
    origins: [],
    upstream: null,
    stateDb: null,
    ...options,
  })
  onTestFinished(() => gateway.close())
  return gateway
}

export type Frame = Readonly<Record<string, unknown>>

/** Opens a WebSocket as a browser does, and collects its messages in order. */
export async function listen(
  { gateway, secret }: Pick<Served, "gateway" | "secret">,
  frames: Frame[] = [],
): Promise<{ readonly frames: Frame[]; readonly socket: WebSocket }> {
  const url = `${gateway.url.replace(/^http/, "ws")}/v1/ws`
  const socket = new WebSocket(url, ["quorate.v1", `bearer.${secret}`])
  onTestFinished(() => socket.close())
  socket.addEventListener("message", ({ data }) => frames.push(JSON.parse(String(data)) as Frame))
  await new Promise((resolve, reject) => {
    socket.addEventListener("open", resolve)
    socket.addEventListener("error", () => reject(new Error("not opened")))
  })
  return { frames, socket }
}

/** Sends a request with its own `Host` and other headers, which `fetch` doesn't allow. */
export function raw(
  { gateway }: Pick<Served, "gateway">,
  path: string,
  headers: Readonly<Record<string, string>>,
): Promise<{ readonly status: number | undefined; readonly body: string }> {
  return new Promise((resolve, reject) => {
    const sent = request(`${gateway.url}${path}`, { headers }, (response) => {
      let body = ""
      response.setEncoding("utf8").on("data", (text: string) => (body += text))
      response.on("end", () => resolve({ status: response.statusCode, body }))
    })
    sent.once("error", reject).end()
  })
}

/**
 * Sends `text` on a new connection, and returns everything that the gateway answers. No HTTP client
 * can send such text.
 */
export function say({ gateway }: Pick<Served, "gateway">, text: string): Promise<string> {
  const { hostname, port } = new URL(gateway.url)
  return new Promise((resolve) => {
    let heard = ""
    const socket = connect(Number(port), hostname, () => socket.write(text, "latin1"))
    socket.on("data", (data) => (heard += data.toString("latin1")))
    socket.on("error", () => {}).on("close", () => resolve(heard))
  })
}
