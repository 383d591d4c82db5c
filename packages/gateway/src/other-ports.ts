/**
 * Lets a gateway answer at other ports of this machine, too. Programs that were adopted with
 * `--gateway` have such a port in their files, and after a restart of the machine no other gateway
 * listens there.
 */

import type { Server } from "node:http"
import { createServer, type Server as TcpServer } from "node:net"

import { tryOrNull } from "#base/errors"
import { readWithin } from "#files/read-within"
import type { Successors } from "./gateway-proof.ts"
import { waitForEventOrError } from "./listen-address.ts"

/**
 * Files that are longer than this are ignored, in bytes. A program's file with logins is much
 * smaller.
 */
const FILE_BYTES_MAX = 1_048_576
const PORTS_MAX = 16
/** The system may close the request of a killed process a moment before it frees its port. */
const RETRIES = 10
const RETRY_MS = 200
/** JSON may have a backslash before each slash. */
const ADDRESS = /(https?):\\?\/\\?\/([\w.:[\]-]+)\\?\/oauth\\?\/token(\?before=)?/g
const OWN_HOSTS: ReadonlySet<string> = new Set(["127.0.0.1", "localhost"])

/**
 * Returns the addresses of gateways that these files name, for programs whose note doesn't say.
 * Many authorization servers have the same path, so only a URL that `adopt` has marked, or one on
 * this machine, counts.
 */
export function gatewayUrlsInFiles(files: readonly string[]): readonly string[] {
  const texts = files.map((file) => tryOrNull(() => readWithin(file, FILE_BYTES_MAX)))
  const found = texts.flatMap((text) => [...(text?.toString("utf8") ?? "").matchAll(ADDRESS)])
  const addresses = found.flatMap(([, scheme, host, mark]) => {
    const url = URL.parse(`${scheme}://${host}`)
    return url !== null && (mark !== undefined || OWN_HOSTS.has(url.hostname)) ? [url.origin] : []
  })
  return [...new Set(addresses)]
}

/** Returns the ports of this machine among these addresses of gateways. */
export function localGatewayPorts(addresses: readonly string[]): readonly number[] {
  return [...new Set(addresses)]
    .map((address) => new URL(address))
    .filter(({ hostname, protocol }) => protocol === "http:" && OWN_HOSTS.has(hostname))
    .map(({ port }) => Number(port))
    .filter((port) => port > 0)
    .slice(0, PORTS_MAX)
}

/**
 * Passes connections at these ports on to the gateway. If another program has a port, that program
 * keeps it. If a process of this user asks to follow the gateway at one of them, it gets that port
 * for as long as its request is open. Returns a function that ends all this.
 */
export async function forwardPortsToGateway(
  ports: readonly number[],
  gateway: Server,
  successors: Successors,
): Promise<() => void> {
  const servers = new Map<number, TcpServer>()
  const listen = (port: number, retries = 0): void => {
    const server = servers.get(port)
    if (server === undefined || server.listening) return
    server.listen({ port, host: "127.0.0.1", exclusive: true })
    if (retries > 0) setTimeout(listen, RETRY_MS, port, retries - 1).unref()
  }
  for (const port of new Set(ports)) {
    const server = createServer((socket) => gateway.emit("connection", socket))
    server.on("error", () => {})
    servers.set(port, server)
    listen(port)
  }
  successors.onAdded = (waiting) => {
    const port = waiting.socket?.localPort ?? 0
    const server = servers.get(port)
    if (!server?.listening) return
    server.close()
    waiting.once("close", () => listen(port, RETRIES))
  }
  await Promise.all([...servers.values()].map((server) => waitForEventOrError(server, "listening")))
  return () => {
    for (const server of servers.values()) server.close()
    servers.clear()
  }
}
