/**
 * Starts PgBouncer in transaction mode, which accepts subscriptions but delivers no notices. It
 * refuses to run as root.
 */

import { writeFileSync } from "node:fs"
import { join } from "node:path"

import pg from "pg"

import { freePort } from "../free-port.ts"
import { type Daemon, daemon } from "./daemon.ts"
import { ownDirectory } from "./own-directory.ts"

export interface Pooler extends Daemon {
  readonly port: number
  readonly remove: () => Promise<void>
}

/**
 * @param to the port of PostgreSQL
 * @param databases the port for clients that name this database. Each of them leads to the database
 *   `postgres`
 */
export async function pooler(
  to: number,
  databases: Readonly<Record<string, number>> = {},
): Promise<Pooler> {
  const port = await freePort()
  const { path, remove, user } = ownDirectory("pgbouncer")
  const settings = join(path, "pgbouncer.ini")
  const named = Object.entries(databases).map(
    ([name, at]) => `${name} = host=127.0.0.1 port=${at} dbname=postgres user=ada`,
  )
  const lines = [
    "[databases]",
    `* = host=127.0.0.1 port=${to}`,
    "[pgbouncer]",
    "listen_addr = 127.0.0.1",
    `listen_port = ${port}`,
    "unix_socket_dir =",
    "auth_type = any",
    "pool_mode = transaction",
    "server_login_retry = 0",
  ]
  // Use one user for all clients, because `any` accepts every name.
  lines[1] += " user=ada"
  lines.splice(2, 0, ...named)
  writeFileSync(settings, lines.join("\n"))
  const server = daemon({
    command: "pgbouncer",
    args: [settings],
    cwd: path,
    user,
    async ready() {
      const client = new pg.Client({ host: "127.0.0.1", port, user: "ada", database: "postgres" })
      client.on("error", () => undefined)
      await client.connect()
      try {
        await client.query("SELECT 1")
      } finally {
        await client.end()
      }
    },
  })
  await server.start()
  return {
    ...server,
    port,
    async remove() {
      await server.stop()
      remove()
    },
  }
}
