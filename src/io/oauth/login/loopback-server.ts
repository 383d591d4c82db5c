/**
 * Listens on the loopback address for the browser's responses to logins. Logins in one process can
 * share a port. Otherwise a user who closes the login page and starts again would find the port in
 * use.
 */

import { once } from "node:events"
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from "node:http"
import type { AddressInfo } from "node:net"

import { errorCodeOrNull, QuorateError } from "../../../core/base/errors.ts"
import { BROWSER_HEADER_BYTES_MAX, limitKeylessBytes } from "../../http/keyless-bytes.ts"
import { earlierLoginPage } from "./last-page.ts"

/**
 * Returns true if the request was the response to this login. The login then answers the browser.
 */
export type AnswerHandler = (request: IncomingMessage, response: ServerResponse) => boolean

interface LoopbackServer {
  readonly port: number
  readonly handlers: Set<AnswerHandler>
  /**
   * Ends one login's use of the server. When the last login has ended, the server closes. Can be
   * called more than once.
   */
  release(): void
}

interface SharedPort {
  readonly servers: Promise<Servers>
  readonly handlers: Set<AnswerHandler>
  logins: number
}

type Servers = readonly [Server, ...Server[]]

/** The servers that logins share, by host and port. */
const SHARED_PORTS = new Map<string, SharedPort>()

/**
 * @param at the address to listen on. If it has no port, a free one is used, and not shared.
 * @throws QuorateError `CANNOT_LISTEN`.
 */
export async function loopbackServer({ host, hostname, port }: URL): Promise<LoopbackServer> {
  const knownShared = port === "" ? undefined : SHARED_PORTS.get(host)
  const shared = knownShared ?? startShared(hostname, port)
  if (port !== "") SHARED_PORTS.set(host, shared)
  shared.logins += 1
  let isReleased = false
  const release = (): void => {
    if (isReleased) return
    isReleased = true
    shared.logins -= 1
    if (shared.logins > 0) return
    if (SHARED_PORTS.get(host) === shared) SHARED_PORTS.delete(host)
    const close = (server: Server): void => {
      server.close()
      server.closeAllConnections()
    }
    void shared.servers.then(
      (servers) => servers.forEach(close),
      () => {},
    )
  }
  try {
    const [server] = await shared.servers
    return {
      port: (server.address() as AddressInfo).port,
      handlers: shared.handlers,
      release,
    }
  } catch (error) {
    release()
    throw error
  }
}

function startShared(hostname: string, port: string): SharedPort {
  const handlers = new Set<AnswerHandler>()
  const onRequest: RequestListener = (request, response) => {
    if ([...handlers].some((handle) => handle(request, response))) return
    if (/[?&]state=/.test(request.url ?? ""))
      respond(response, 404, earlierLoginPage(), "text/html")
    else respond(response, 404, "Nothing is here.\n", "text/plain")
  }
  return { servers: listenOnLoopback(hostname, port, onRequest), handlers, logins: 0 }
}

/** Listens on one address, or on two for `localhost`, because browsers may use either of them. */
async function listenOnLoopback(
  hostname: string,
  port: string,
  onRequest: RequestListener,
): Promise<Servers> {
  if (hostname !== "localhost")
    return [await listenAt(hostname.replace(/^\[|\]$/g, ""), port, onRequest)]
  const first = await listenAt("127.0.0.1", port, onRequest)
  const taken = String((first.address() as AddressInfo).port)
  try {
    return [first, await listenAt("::1", taken, onRequest)]
  } catch {
    // This machine has no IPv6, or another program uses that port. Browsers then try the other
    // address.
    return [first]
  }
}

async function listenAt(host: string, port: string, handle: RequestListener): Promise<Server> {
  const server = createServer({ maxHeaderSize: BROWSER_HEADER_BYTES_MAX }, handle)
  limitKeylessBytes(server)
  // Don't keep the process alive for a login page that is still open, because the user may have
  // logged in on another device.
  server.unref()
  server.listen(Number(port), host)
  try {
    await once(server, "listening")
    return server
  } catch (error) {
    const message = `the browser's redirect cannot be received at ${host}:${port} (${errorCodeOrNull(error) ?? "UNKNOWN"})`
    throw new QuorateError("CANNOT_LISTEN", "usage", message, {
      cause: error,
      hint:
        errorCodeOrNull(error) !== "EADDRINUSE"
          ? "This program can't listen there. Check its sandbox, or choose another redirect URI with `redirectUri`."
          : "Cancel the other login or stop the program that uses this port, or choose another redirect URI with `redirectUri`.",
    })
  }
}

/** Answers a request, which may come from any program on this machine. */
export function respond(
  response: ServerResponse,
  status: number,
  text: string,
  type: string,
): void {
  response.writeHead(status, {
    "content-type": `${type}; charset=utf-8`,
    "cache-control": "no-store",
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff",
    connection: "close",
  })
  response.end(text)
}
