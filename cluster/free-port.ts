/** For programs that do not say which port they use, or that must use the same one again. */

import { once } from "node:events"
import { createServer, type Server } from "node:net"

/**
 * Systems use ports from 32768 on for outgoing connections, and for servers that ask for any port.
 * One of those could take the port while the program isn't running.
 */
const PORTS = { min: 11_000, max: 32_000 }
/**
 * Tests run in several processes at once. Each process takes its ports from its own blocks of this
 * size, and listens at the first port of a block to show the others that the block is taken.
 */
const BLOCK = 50

const unused: number[] = []

/** Returns a free port of 127.0.0.1 that no other caller gets as long as this process runs. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = unused.pop()
    if (port === undefined) await takeBlock()
    else if (await isFree(port)) return port
  }
}

export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = []
  while (ports.length < count) ports.push(await freePort())
  return ports
}

async function takeBlock(): Promise<void> {
  const first = PORTS.min + BLOCK * Math.floor((Math.random() * (PORTS.max - PORTS.min)) / BLOCK)
  const server = await listenAt(first)
  if (server === null) return
  server.unref()
  for (let port = first + 1; port < first + BLOCK; port += 1) unused.push(port)
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenAt(port)
  if (server !== null) await once(server.close(), "close")
  return server !== null
}

function listenAt(port: number): Promise<Server | null> {
  const server = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1")
  return once(server, "listening").then(
    () => server,
    () => null,
  )
}
