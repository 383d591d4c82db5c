/** Starts a separate Redis for a test: on loopback, with its own directory and port. */

import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Redis } from "ioredis"

import { freePort } from "../free-port.ts"
import { type Daemon, daemon } from "./daemon.ts"

export interface RedisServer extends Daemon {
  readonly port: number
  readonly url: string
  /** Sends a command as an operator would. */
  admin(...command: readonly [string, ...string[]]): Promise<unknown>
  remove(): Promise<void>
}

/** Log every write, and save the log to the disk each second, as Redis recommends. */
const KEPT = ["--appendonly", "yes"]

/** @param settings more settings of `redis.conf`, as arguments */
export async function redisServer(...settings: readonly string[]): Promise<RedisServer> {
  const port = await freePort()
  const directory = mkdtempSync(join(tmpdir(), "quorate-redis-"))
  const own = ["--port", String(port), "--bind", "127.0.0.1", "--dir", directory, "--save", ""]
  const admin: RedisServer["admin"] = (...command) => redisCall(port, command)
  const server = daemon({
    command: "redis-server",
    args: [...own, ...KEPT, ...settings],
    cwd: directory,
    ready: () => admin("PING"),
  })
  await server.start()
  return {
    ...server,
    port,
    url: `redis://127.0.0.1:${port}`,
    admin,
    async remove() {
      await server.stop()
      // A child that saves the data may outlive a killed server.
      await rm(directory, { recursive: true, force: true, maxRetries: 10 })
    },
  }
}

/** Sends one command over a connection of its own. */
export async function redisCall(
  port: number,
  [name, ...args]: readonly [string, ...string[]],
): Promise<unknown> {
  const client = new Redis({ host: "127.0.0.1", port, lazyConnect: true, retryStrategy: null })
  client.on("error", () => undefined)
  try {
    await client.connect()
    return await client.call(name, ...args)
  } finally {
    client.disconnect()
  }
}
