/**
 * The connections to PostgreSQL: the application's own pool, or one from the package `pg`. A query
 * that isn't answered in time is also cancelled at the server.
 *
 * Counter-example for giving up only on this side: the synchronous standby is away, and each write
 * waits for it at the server, with a connection of its own. After two minutes of repeated writes,
 * no program can connect any more.
 */

import { connect } from "node:net"

import type Pg from "pg"
import type { Client as ClientOfPg, ClientConfig } from "pg"

import { oldPackageError } from "#base/errors"
import { invalidOption, missingPackageError } from "./errors.ts"
import { withDeadline } from "./retry.ts"
import { storeDisplayName, readStoreUrl, SCHEMES, secretsOfUrl } from "./store-url.ts"

export type Row = Readonly<Record<string, unknown>>

interface Query {
  readonly text: string
  readonly values?: readonly unknown[]
}

/** The application's `Pool` from the package `pg`. */
export interface PostgresPool {
  query(query: Query): Promise<{ readonly rows: readonly Row[] }>
  connect(): Promise<PostgresClient>
}

export interface PostgresClient {
  query(query: Query): Promise<{ readonly rows: readonly Row[] }>
  on(event: string, listener: (notice?: { readonly payload?: string | undefined }) => void): unknown
  release(isBroken?: boolean): void
  unref?(): void
  /**
   * The server's address, and the numbers that the server asks for when a client cancels a query.
   */
  readonly host?: string
  readonly port?: number
  readonly processID?: number | null
  readonly secretKey?: number | null
}

export interface QueryResult {
  readonly rows: readonly Row[]
  /** The server warned that it has committed, but that no synchronous standby has confirmed it. */
  readonly isWarned: boolean
}

export interface PostgresAccess {
  /** The store's address for messages. */
  readonly label: string
  readonly secrets: readonly string[]
  readonly pool: () => Promise<PostgresPool>
  readonly close: () => Promise<void>
}

/**
 * How many connections the pool may open. Three are enough, because one listens, and each refresh
 * needs another one only for a moment.
 */
const CONNECTIONS_MAX = 3
const IDLE_MS = 60_000
const CONNECT_MS = 5_000
/** The code for "cancel the query of this process" in PostgreSQL's protocol. */
const CANCEL = 80_877_102
/** Clients that report warnings, and whether a warning has arrived since the last query started. */
const warnings = new WeakMap<PostgresClient, boolean>()

/** @throws QuorateError `CLOSED`, `NoAnswerError`, and errors of the server or connection. */
export async function runQuery(
  pool: PostgresPool,
  query: Query,
  forMs: number,
  closed: AbortSignal,
): Promise<QueryResult> {
  const connecting = pool.connect()
  const client = await withDeadline(CONNECT_MS, closed, connecting).catch((error: unknown) => {
    connecting.then(
      (late) => late.release(),
      () => undefined,
    )
    throw error
  })
  if (!warnings.has(client)) {
    client.on("notice", () => warnings.set(client, true))
    // The query fails together with its connection. Without a listener, the process would end.
    client.on("error", () => undefined)
  }
  warnings.set(client, false)
  const asking = client.query(query)
  try {
    const { rows } = await withDeadline(forMs, closed, asking)
    client.release()
    return { rows, isWarned: warnings.get(client) === true }
  } catch (error) {
    // If the server itself rejected the query, it has already ended.
    if (!(error instanceof Error && "severity" in error)) cancel(client)
    asking.catch(() => undefined)
    client.release(true)
    throw error
  }
}

/** Cancels the query at the server. The server doesn't say whether that worked. */
function cancel({ host = "", port = 5432, processID, secretKey }: PostgresClient): void {
  // The native client of `pg` has neither number, so its queries can't be cancelled here.
  if (processID == null || secretKey == null) return
  const message = Buffer.alloc(16)
  for (const [at, part] of [16, CANCEL, processID, secretKey].entries()) {
    message.writeInt32BE(part, at * 4)
  }
  const way = host.startsWith("/") ? { path: `${host}/.s.PGSQL.${port}` } : { host, port }
  const socket = connect(way)
  socket.unref()
  socket.setTimeout(CONNECT_MS, () => socket.destroy())
  socket.on("error", () => undefined).end(message)
}

/** @throws QuorateError `INVALID_OPTIONS` */
export function postgresAccess(store: string | PostgresPool, option: string): PostgresAccess {
  if (typeof store !== "string") {
    if (typeof store.query !== "function" || typeof store.connect !== "function") {
      throw invalidOption(`${option} must be a URL, or a Pool from the package pg`)
    }
    const { max } = (store as { readonly options?: { readonly max?: number } }).options ?? {}
    if (max === 1) {
      throw invalidOption(
        "the pool allows only one connection, but quorate needs a second one to listen",
        "set its max to 3",
      )
    }
    return {
      label: "PostgreSQL",
      secrets: [],
      pool: async () => store,
      close: async () => undefined,
    }
  }
  const url = readStoreUrl(store, option, SCHEMES.postgres)
  let opening: Promise<PostgresPool & { end(): Promise<void> }> | null = null
  return {
    label: storeDisplayName("PostgreSQL", url),
    secrets: secretsOfUrl(store),
    pool: () => (opening ??= openPool(store)),
    async close() {
      const opened = opening
      opening = null
      if (opened !== null) await (await opened).end()
    },
  }
}

/** Bundlers only build an application without this package if it is loaded inside a `try`. */
async function loadPg(): Promise<typeof Pg> {
  try {
    const { default: pg } = await import("pg")
    if ("escapeIdentifier" in pg) return pg
    throw oldPackageError("pg", "8.11")
  } catch (error) {
    throw missingPackageError("pg", "PostgreSQL", error)
  }
}

async function openPool(
  connectionString: string,
): Promise<PostgresPool & { end(): Promise<void> }> {
  const pg = await loadPg()
  const pool = new pg.Pool({
    Client: withCertificateCheck(pg.Client),
    connectionString,
    allowExitOnIdle: true,
    application_name: "quorate",
    connectionTimeoutMillis: CONNECT_MS,
    idleTimeoutMillis: IDLE_MS,
    max: CONNECTIONS_MAX,
  })
  // Ignore the failure of an idle connection, because the next call opens another one.
  pool.on("error", () => undefined)
  return pool as unknown as PostgresPool & { end(): Promise<void> }
}

/**
 * Makes `pg` check the server's certificate even if `NODE_TLS_REJECT_UNAUTHORIZED` turns that off,
 * because the variable is often meant for another server. Users can turn off the check as `pg`
 * documents it: with `sslmode=no-verify` in the URL or in `PGSSLMODE`, or with
 * `uselibpqcompat=true`.
 */
function withCertificateCheck(Client: typeof ClientOfPg): typeof ClientOfPg {
  return class extends Client {
    constructor(config?: string | ClientConfig) {
      super(config)
      const { connection } = this as unknown as {
        readonly connection: { ssl: boolean | { rejectUnauthorized?: boolean } }
      }
      if (connection.ssl === true) connection.ssl = {}
      if (connection.ssl !== false) connection.ssl.rejectUnauthorized ??= true
    }
  }
}
