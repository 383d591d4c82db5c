/**
 * Stores a fleet's records in PostgreSQL 12 or newer. Each record is one row, which is changed by
 * one statement that compares the revision.
 */

import { randomBytes } from "node:crypto"

import { errorCodeOrNull } from "#base/errors"
import type {
  RecordChangeListener,
  FleetStore,
  StoreFinding,
  StoreRecord,
  DataLossIndicators,
} from "./fleet-store.ts"
import { messageOf, nullIfWithheld, refusalError } from "./errors.ts"
import { listen, type Listening, NOTIFY, pollRecentlyUsedRecords } from "./postgres-listen.ts"
import {
  type QueryResult,
  runQuery,
  type PostgresAccess,
  postgresAccess,
  type PostgresPool,
} from "./postgres-pool.ts"
import { postgresFindings, READ_SETTINGS } from "./postgres-findings.ts"
import { READ_TIMELINE_SQL, type TableStatements, buildTableStatements } from "./postgres-table.ts"
import { Store } from "./store.ts"
import type { ChangeConnection } from "./subscription.ts"

export interface PostgresFleetStoreOptions {
  /** The first part of the table's name, and the name of the channel. @defaultValue "quorate" */
  readonly prefix?: string | undefined
  /**
   * A direct URL for `LISTEN`, if the other one leads through a pooler that doesn't deliver
   * notices.
   */
  readonly listen?: string | undefined
}

/**
 * Errors after which another attempt may succeed: connections, failovers, serialization, too many
 * connections.
 */
const TEMPORARY_ERRORS = /^(?:08|40|57P|53300|25006|55P03)/
const HINTS: Readonly<Record<string, string>> = {
  "28P01": "check the user and password in the URL",
  "28000": "check the user in the URL, and whether pg_hba.conf allows this machine",
  "3D000": "create the database, or put another name into the URL",
  "25006": "use the primary, and check its free space and default_transaction_read_only",
  "42501": "grant this user SELECT, INSERT and UPDATE on the table",
  "53100": "PostgreSQL has no disk space left: free some",
}

/**
 * This many of the newest writes are remembered as safe. `secure` asks about each write right after
 * it.
 */
const SAFE_MAX = 64

/** @throws QuorateError `INVALID_OPTIONS` */
export function postgresFleetStore(
  store: string | PostgresPool,
  options: PostgresFleetStoreOptions = {},
): FleetStore {
  const table = buildTableStatements(options.prefix ?? "quorate")
  const access = postgresAccess(store, "postgres")
  const direct = options.listen === undefined ? access : postgresAccess(options.listen, "listen")
  return new PostgresFleetStore(table, access, direct)
}

class PostgresFleetStore extends Store implements FleetStore {
  readonly #table: TableStatements
  readonly #access: PostgresAccess
  readonly #direct: PostgresAccess
  readonly #poll = pollRecentlyUsedRecords((names) => this.#readAnnounced(names))
  /**
   * Revisions whose commit the server has confirmed without a warning. Every synchronous standby
   * has them.
   */
  readonly #safeRevisions = new Set<string>()

  constructor(table: TableStatements, access: PostgresAccess, direct: PostgresAccess) {
    super({
      label: access.label,
      secrets: access.secrets,
      authority: "sslrootcert",
      mayRetry: isTemporary,
      // A URL that works with psql may fail here. psql encrypts if the server can, but `pg` only
      // does so if it is told to.
      hintFor: (error) =>
        error instanceof Error && error.message.endsWith("no encryption")
          ? "add ?sslmode=verify-full to the URL"
          : HINTS[errorCodeOrNull(error) ?? ""],
      listen: (tell) => this.#listen(tell),
      maySleep: true,
    })
    this.#table = table
    this.#access = access
    this.#direct = direct
  }

  async read(name: string): Promise<StoreRecord | null> {
    const { rows } = await this.#ask(this.#table.read, [name])
    const [row] = rows
    const { record, revision, told } = row ?? {}
    this.#poll.used(name, typeof told === "string" ? told : null)
    if (typeof revision !== "string" || !(record instanceof Uint8Array)) return null
    return { revision, bytes: new Uint8Array(record) }
  }

  async swap(
    name: string,
    from: string | null,
    bytes: Uint8Array,
    tell: boolean,
  ): Promise<string | null> {
    const revision = randomBytes(12).toString("base64url")
    const { channel, insert, update } = this.#table
    const values = [name, revision, Buffer.from(bytes), tell, channel]
    const { isWarned, rows } = await (from === null
      ? this.#ask(insert, values)
      : this.#ask(update, [...values, from]))
    this.#poll.used(name)
    if (rows.length === 0) return null
    if (!isWarned) this.#safeRevisions.add(revision)
    const [oldest = ""] = this.#safeRevisions
    if (this.#safeRevisions.size > SAFE_MAX) this.#safeRevisions.delete(oldest)
    return revision
  }

  async notify(name: string): Promise<void> {
    await this.#ask(NOTIFY, [this.#table.channel, name])
  }

  async secure(name: string, revision: string): Promise<boolean> {
    const { isNewest, secure } = this.#table
    // If the revision isn't known to be safe, write the record again. The response to its commit
    // may have been lost, or an operator may have ended its wait for the standby.
    const text = this.#safeRevisions.has(revision) ? isNewest : secure
    const { isWarned, rows } = await this.#ask(text, [name, revision])
    return rows.length > 0 && !isWarned
  }

  async runId(): Promise<string | null> {
    const runId = (await nullIfWithheld(this.#ask(READ_TIMELINE_SQL, [])))?.rows[0]?.["life"]
    return typeof runId === "string" ? runId : null
  }

  async signs(noted: string | null): Promise<DataLossIndicators | null> {
    const told = await nullIfWithheld(this.#ask(this.#table.signs, []))
    const { copy, run, whole } = told?.rows[0] ?? {}
    if (typeof copy !== "string") return null
    const text = `${copy} ${String(run)}`
    const isSameCopy = noted?.split(" ")[0] === copy
    return { run: text, text, isNew: text !== noted && !(isSameCopy && whole === true) }
  }

  async inspect(): Promise<readonly StoreFinding[]> {
    const [row = {}] = (await this.#ask(READ_SETTINGS, [])).rows
    const { whole = null } = (await nullIfWithheld(this.#ask(this.#table.signs, [])))?.rows[0] ?? {}
    const line = await this.#hear(() => undefined)
    line.close()
    return postgresFindings(row, line.hasNotices, whole as boolean | null)
  }

  override async close(): Promise<void> {
    await super.close()
    await Promise.all([this.#access.close(), this.#direct.close()])
  }

  #ask(text: string, values: readonly unknown[]): Promise<QueryResult> {
    return this.callWithRetries((forMs) => this.#query(text, values, forMs))
  }

  async #query(text: string, values: readonly unknown[], forMs: number): Promise<QueryResult> {
    const pool = await this.#access.pool()
    const query = (): Promise<QueryResult> => runQuery(pool, { text, values }, forMs, this.closed)
    const answer = await query().catch(async (error: unknown) => {
      if (errorCodeOrNull(error) !== "42P01") throw error
      await this.#create(pool, forMs)
      return query()
    })
    // After a failover the old primary may answer, as a standby.
    if (answer.rows[0]?.["replica"] === true)
      throw new Error("this server is a standby, which accepts no writes")
    return answer
  }

  async #create(pool: PostgresPool, forMs: number): Promise<void> {
    const { definition } = this.#table
    try {
      await runQuery(pool, { text: definition }, forMs, this.closed)
    } catch (error) {
      const code = errorCodeOrNull(error)
      // Another process was faster. The code is 23505 if both started at the same time.
      if (code === "42P07" || code === "23505") return
      if (code !== "42501") throw error
      const hint = `ask the owner of the schema to run: ${definition}; and to grant this user SELECT, INSERT and UPDATE on the table`
      throw refusalError(this.#access.label, messageOf(error, this.#access.secrets), hint)
    }
  }

  async #hear(tell: (name: string) => void): Promise<Listening> {
    return listen(await this.#direct.pool(), this.#table.channel, this.closed, tell)
  }

  async #listen(tell: RecordChangeListener): Promise<ChangeConnection> {
    const changed = (name: string): void => tell(name, null)
    const line = await this.#hear(changed)
    if (line.hasNotices) return line
    const ended = new Promise<void>(() => undefined)
    return { ended, close: this.#poll.begin(changed), check: () => Promise.resolve() }
  }

  async #readAnnounced(names: readonly string[]): Promise<ReadonlyMap<string, string | null>> {
    const { rows } = await this.#query(this.#table.announced, [names], 5_000)
    return new Map(rows.map(({ name, told }) => [String(name), told as string | null]))
  }
}

function isTemporary(error: unknown): boolean {
  // Errors of the database have a severity. Errors of the connection have none.
  const isRefusal = error instanceof Error && "severity" in error
  return !isRefusal || TEMPORARY_ERRORS.test(errorCodeOrNull(error) ?? "")
}
