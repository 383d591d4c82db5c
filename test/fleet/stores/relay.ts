/** Stands between a client and a server on loopback, and causes the faults of a network. */

import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"

export interface Relay {
  readonly port: number
  /** Sends new connections to this port and breaks the open ones, as in a failover. */
  lead(port: number): void
  /** Drops the server's next answer, and breaks its connection. */
  loseAnswer(): void
  /** Keeps all connections open, but passes nothing on any more. */
  silence(): void
  /** How many connections were made, and how many bytes they carried. */
  readonly counts: { readonly connections: number; readonly bytes: number }
  close(): Promise<void>
}

export async function relay(to: number): Promise<Relay> {
  let target = to
  let isLosing = false
  const counts = { connections: 0, bytes: 0 }
  const open = new Set<Socket>()
  const silent = new WeakSet<Socket>()
  const server = createServer((client) => {
    counts.connections += 1
    const behind = connect({ host: "127.0.0.1", port: target })
    const end = (): void => {
      for (const socket of [client, behind]) {
        open.delete(socket)
        socket.destroy()
      }
    }
    for (const [from, into] of [
      [client, behind],
      [behind, client],
    ] as const) {
      open.add(from)
      from.setNoDelay(true)
      from.on("error", end).on("close", end)
      from.on("data", (bytes) => {
        counts.bytes += bytes.length
        if (silent.has(client)) return
        if (from === client || !isLosing) return void into.write(bytes)
        isLosing = false
        end()
      })
    }
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  const breakAll = (): void => {
    for (const socket of open) socket.destroy()
  }
  return {
    port: (server.address() as AddressInfo).port,
    counts,
    lead(port) {
      target = port
      breakAll()
    },
    loseAnswer: () => (isLosing = true),
    silence() {
      for (const socket of open) silent.add(socket)
    },
    async close() {
      breakAll()
      server.close()
      await once(server, "close")
    },
  }
}
