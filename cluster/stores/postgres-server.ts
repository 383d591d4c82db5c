/**
 * Starts a separate PostgreSQL for a test: on loopback, with its own directory and port. PostgreSQL
 * refuses to run as root.
 */

import { execFile } from "node:child_process"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { promisify } from "node:util"

import pg from "pg"

import { freePort } from "../free-port.ts"
import { type Daemon, daemon } from "./daemon.ts"
import { ownDirectory } from "./own-directory.ts"
import { postgresTools } from "./postgres-programs.ts"

export interface PostgresServer extends Daemon {
  readonly port: number
  readonly url: string
  /** The server's data directory. */
  readonly data: string
  /** Runs a statement as an operator would. */
  admin(text: string): Promise<readonly Readonly<Record<string, unknown>>[]>
  remove(): Promise<void>
}

/** Runs one of PostgreSQL's programs, for a minute at most. */
type Run = (program: string, ...args: readonly string[]) => Promise<unknown>

export interface PostgresServerOptions {
  /** Settings for `postgresql.conf`, as `name=value`. */
  readonly settings?: readonly string[] | undefined
  /**
   * The folder in which the server's directory is made. @defaultValue the system's folder for
   * temporary files
   */
  readonly directory?: string | undefined
  /**
   * Fills the new data directory with the help of PostgreSQL's programs.
   * @defaultValue creates an empty database
   */
  readonly fill?: ((run: Run, data: string) => unknown) | undefined
}

/**
 * A stopped server still accepts connections, and a write may wait for its standby. Neither may
 * last forever.
 */
const PATIENCE = { connectionTimeoutMillis: 30_000, query_timeout: 90_000 }

export async function postgresServer(options: PostgresServerOptions = {}): Promise<PostgresServer> {
  const programs = postgresTools()
  if (programs === null) throw new Error("PostgreSQL is not installed")
  const port = await freePort()
  const { path: directory, remove, user } = ownDirectory("postgres", options.directory)
  const data = join(directory, "data")
  const run: Run = (program, ...args) =>
    promisify(execFile)(join(programs, program), args, {
      cwd: directory,
      timeout: 240_000,
      killSignal: "SIGKILL",
      ...user,
    })
  const fill =
    options.fill ??
    (() => run("initdb", "-D", data, "-U", "ada", "-A", "trust", "-E", "UTF8", "--no-locale", "-N"))
  try {
    await fill(run, data)
  } catch (error) {
    remove()
    throw error
  }
  const url = `postgres://ada@127.0.0.1:${port}/postgres`
  const admin: PostgresServer["admin"] = async (text) => {
    const client = new pg.Client({ connectionString: url, ...PATIENCE })
    client.on("error", () => undefined)
    await client.connect()
    try {
      return (await client.query<Readonly<Record<string, unknown>>>(text)).rows
    } finally {
      await client.end()
    }
  }
  const settings = [
    "listen_addresses=127.0.0.1",
    "unix_socket_directories=",
    ...(options.settings ?? []),
  ]
  const server = daemon({
    command: join(programs, "postgres"),
    args: ["-D", data, "-p", String(port), ...settings.flatMap((one) => ["-c", one])],
    cwd: directory,
    ready: () => admin("SELECT 1"),
    user,
  })
  await server.start()
  return {
    ...server,
    start: () => restart(server),
    port,
    url,
    data,
    admin,
    async remove() {
      await server.stop("SIGQUIT")
      remove()
    },
  }
}

/** PostgreSQL refuses to start until all processes of a killed server have noticed, and ended. */
async function restart(server: Daemon): Promise<void> {
  const endMs = performance.now() + PATIENCE.query_timeout
  for (;;) {
    try {
      return await server.start()
    } catch (error) {
      const isEarly = String(error).includes("pre-existing shared memory block")
      if (!isEarly || performance.now() > endMs) throw error
    }
    await pause(100)
  }
}
