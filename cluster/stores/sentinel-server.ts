/** Starts a separate Redis Sentinel for a test: on loopback, with its own directory and port. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { freePort } from "../free-port.ts"
import { type Daemon, daemon } from "./daemon.ts"
import { redisCall } from "./redis-server.ts"

export interface SentinelServer extends Daemon {
  readonly port: number
  /** Sends a command, as an operator would. */
  admin(...command: readonly [string, ...string[]]): Promise<unknown>
  /** Returns the port of the node that clients are told to write to. */
  primary(): Promise<number>
  remove(): Promise<void>
}

/** What the Sentinels call the primary and its replicas. */
export const SENTINEL_NAME = "main"

export interface SentinelOptions {
  /** How many Sentinels must miss the primary before one of them replaces it. */
  readonly quorum: number
  /** How long the primary must be silent before it counts as missing, in ms. */
  readonly downMs: number
}

/** @param primary the port of the first primary on loopback. */
export async function sentinelServer(
  primary: number,
  { downMs, quorum }: SentinelOptions,
): Promise<SentinelServer> {
  const port = await freePort()
  const directory = mkdtempSync(join(tmpdir(), "quorate-sentinel-"))
  // Sentinel keeps what it knows in this file.
  const file = join(directory, "sentinel.conf")
  const settings = [
    `port ${port}`,
    "bind 127.0.0.1",
    `sentinel monitor ${SENTINEL_NAME} 127.0.0.1 ${primary} ${quorum}`,
    `sentinel down-after-milliseconds ${SENTINEL_NAME} ${downMs}`,
    `sentinel failover-timeout ${SENTINEL_NAME} ${4 * downMs}`,
  ]
  writeFileSync(file, `${settings.join("\n")}\n`)
  const admin: SentinelServer["admin"] = (...command) => redisCall(port, command)
  const server = daemon({
    command: "redis-server",
    args: [file, "--sentinel"],
    cwd: directory,
    ready: () => admin("PING"),
  })
  await server.start()
  return {
    ...server,
    port,
    admin,
    async primary() {
      const address = await admin("SENTINEL", "GET-MASTER-ADDR-BY-NAME", SENTINEL_NAME)
      return Number((address as readonly string[])[1])
    },
    async remove() {
      await server.stop()
      rmSync(directory, { recursive: true, force: true })
    },
  }
}
