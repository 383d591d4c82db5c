/**
 * A broker: one process that holds the login and refreshes for all others on the machine. It stores
 * nothing by itself.
 */

import { once } from "node:events"
import { rmSync } from "node:fs"
import { connect, createServer, type Server, type Socket } from "node:net"

import type { Rival } from "./rival.ts"

/** A `ClientWithoutCluster` or a `Carrier`. */
interface Refresher {
  readonly refreshToken: string
  refresh(): Promise<unknown>
}

export class Broker {
  readonly #server: Server
  readonly #refresher: Refresher
  #refreshing: Promise<unknown> | null = null

  static async open(socket: string, refresher: Refresher): Promise<Broker> {
    const broker = new Broker(refresher)
    // A broker that was killed has left its socket behind.
    rmSync(socket, { force: true })
    broker.#server.listen(socket)
    await once(broker.#server, "listening")
    return broker
  }

  private constructor(refresher: Refresher) {
    this.#refresher = refresher
    this.#server = createServer((socket) => {
      socket.setEncoding("utf8").on("data", (refused: string) => {
        // The client learns of a failed refresh from the closed connection.
        this.#answer(socket, refused).catch(() => socket.destroy())
      })
      socket.on("error", () => undefined)
    })
  }

  close(): void {
    this.#server.close()
  }

  async #answer(socket: Socket, refused: string): Promise<void> {
    if (refused === this.#refresher.refreshToken) {
      this.#refreshing ??= this.#refresher.refresh()
      await this.#refreshing
      this.#refreshing = null
    }
    socket.write(this.#refresher.refreshToken)
  }
}

export class BrokerClient implements Rival {
  readonly #socket: Socket
  readonly #closed = new AbortController()
  #token = "none yet"

  static async open(path: string): Promise<BrokerClient> {
    const socket = connect(path).setEncoding("utf8")
    await once(socket, "connect")
    const client = new BrokerClient(socket)
    await client.refresh()
    return client
  }

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.once("close", () => this.#closed.abort())
  }

  async refresh(): Promise<void> {
    this.#socket.write(this.#token)
    const [token] = (await once(this.#socket, "data", { signal: this.#closed.signal })) as [string]
    this.#token = token
  }
}
