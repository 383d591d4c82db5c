/**
 * A libp2p service that listens and dials with the TCP transport directly.
 *
 * libp2p's own layers above the transport don't fit (3.5.2). They listen only at startup, hide a
 * public address until another peer confirms it, call `os.networkInterfaces()` from a timer, and
 * dial the addresses of a peer one after the other. Connections still pass libp2p's upgrader, gater
 * and connection manager.
 */

import type { AddressInfo, Server, Socket } from "node:net"

import type { Connection, Listener, Transport, Upgrader } from "@libp2p/interface"
import { multiaddr } from "@multiformats/multiaddr"

import { errorCodeOrNull, QuorateError } from "../../core/base/errors.ts"
import { dialableAddresses } from "../machine/interfaces.ts"
import { ADDRESSES_MAX } from "../wire/schemas.ts"
import { isPlainTcpAddress, withPort } from "./tcp-address.ts"
import { PEER_STEP_TIMEOUT_MS } from "./timeouts.ts"
import { after } from "./timer.ts"

export interface TcpComponents {
  readonly transportManager: { getTransports(): Transport[] }
  readonly upgrader: Upgrader
}

export class TcpService {
  readonly #components: TcpComponents
  readonly #refusesEarly: (host: string) => boolean
  #listeners: readonly { readonly bound: string; readonly listener: Listener }[] = []
  #isStopped = false

  constructor(components: TcpComponents, refusesEarly: (host: string) => boolean) {
    this.#components = components
    this.#refusesEarly = refusesEarly
  }

  start(): void {}

  async stop(): Promise<void> {
    this.#isStopped = true
    const listeners = this.#listeners
    this.#listeners = []
    await Promise.all(listeners.map(async ({ listener }) => listener.close()))
  }

  /**
   * @param isPreferred true if the address should be announced before the earlier ones.
   * @throws the system's error, such as `EADDRINUSE`.
   */
  async listen(address: string, isPreferred = false): Promise<void> {
    const listener = this.#transport().createListener({ upgrader: this.#components.upgrader })
    const { server } = listener as unknown as { readonly server: Server }
    this.#screenCallers(server)
    await listener.listen(multiaddr(address))
    if (this.#isStopped) return listener.close()
    const bound = withPort(multiaddr(address).toString(), (server.address() as AddressInfo).port)
    this.#listeners = this.#listeners.toSpliced(isPreferred ? 0 : Infinity, 0, { bound, listener })
  }

  /** Returns the multiaddrs at which others can dial this node now, best first. */
  addresses(): readonly string[] {
    if (this.#listeners.length === 0) return []
    return dialableAddresses(this.#listeners.map(({ bound }) => bound))
      .filter(isPlainTcpAddress)
      .slice(0, ADDRESSES_MAX)
  }

  /**
   * Opens a connection.
   *
   * @param connected called when TCP is connected and the handshake begins.
   */
  async dial(address: string, signal: AbortSignal, connected: () => void): Promise<Connection> {
    if (this.#isStopped) throw new Error("stopped")
    const transport = this.#transport()
    const [target] = transport.dialFilter([multiaddr(address)])
    if (target === undefined) throw new Error("not a TCP address")
    const upgrader: Pick<Upgrader, "upgradeOutbound"> = {
      upgradeOutbound: async (socket) => {
        connected()
        return this.#components.upgrader.upgradeOutbound(socket, { signal })
      },
    }
    // The transport copies its own options into `net.connect`, so it only inherits the signal. In
    // Bun a socket whose signal is aborted emits an error after the transport has stopped listening
    // for one, which would end the process.
    return transport.dial(target, Object.assign(Object.create({ signal }), { upgrader }))
  }

  #transport(): Transport {
    return this.#components.transportManager.getTransports()[0] as Transport
  }

  /**
   * Refuses connections before libp2p sees them. libp2p allocates so much for each connection that
   * a flood of refused ones would need 160 MB of memory (@libp2p/tcp 11.0.28).
   */
  #screenCallers(server: Server): void {
    const takers = server.listeners("connection") as unknown as ((socket: Socket) => void)[]
    server.removeAllListeners("connection")
    server.on("connection", (socket) => {
      // The socket may already be closed, and then resetting it emits an error.
      socket.on("error", () => undefined)
      if (this.#refusesEarly(socket.remoteAddress?.replace(/^::ffff:/, "") ?? "")) {
        return void socket.resetAndDestroy()
      }
      for (const take of takers) take(socket)
      // A caller's first bytes follow its TCP handshake immediately, however slow the path is. So a
      // silent caller doesn't get the long timeout of the Noise handshake.
      const cancel = after(PEER_STEP_TIMEOUT_MS, () => socket.destroy(new Error("silent")))
      socket.once("data", cancel).once("close", cancel)
    })
  }
}

export function cannotListen(addresses: readonly string[], cause: unknown): QuorateError {
  const code = errorCodeOrNull(cause) ?? "unknown"
  const hint =
    code === "EPERM" || code === "EACCES"
      ? "This program isn't permitted to listen there. Check its sandbox, or choose another port."
      : "Check that the port is free and that the address belongs to this machine."
  const message = `cannot listen on ${addresses.join(", ")} (${code})`
  return new QuorateError("INVALID_OPTIONS", "usage", message, { cause, hint })
}
