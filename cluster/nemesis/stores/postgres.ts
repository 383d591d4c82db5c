/** A PostgreSQL with a synchronous standby, which the fault injector promotes. */

import { join } from "node:path"

import { type PostgresServer, postgresServer } from "../../stores/postgres-server.ts"
import { hosts, type StoreType, until } from "./store-type.ts"

/** The standby's name. A write only counts once the standby has it. */
const STANDBY = "two"
const SETTINGS = ["wal_level=replica", "min_wal_size=32MB", "max_wal_size=64MB", "hot_standby=on"]

export const postgres: StoreType<PostgresServer> = {
  option: "postgres",
  megabytes: 500,
  isEqual: false,
  // After SIGKILL, the server's other processes would live on for a moment, and prevent a restart.
  crash: "SIGQUIT",
  urlOf: (ports) => `postgres://ada@${hosts(ports)}/postgres`,
  async begin(directory) {
    const first = await postgresServer({ settings: SETTINGS, directory })
    return [first, await standbyOf(first, directory)]
  },
  async takeOver([first]) {
    if (first === undefined) return []
    await first.admin("SELECT pg_promote()")
    // An operator lets the new primary write alone until it has a standby.
    await waitFor(first, "")
    return [first]
  },
  async follow(first, former) {
    await former.remove()
    return standbyOf(first, join(former.data, "../.."))
  },
  empty: (first) => first.admin("TRUNCATE quorate_records"),
}

async function waitFor(first: PostgresServer, standby: string): Promise<void> {
  await first.admin(`ALTER SYSTEM SET synchronous_standby_names = '${standby}'`)
  await first.admin("SELECT pg_reload_conf()")
}

async function standbyOf(first: PostgresServer, directory: string): Promise<PostgresServer> {
  const from = `${first.url}?application_name=${STANDBY}`
  const standby = await postgresServer({
    settings: SETTINGS,
    directory,
    fill: (run, data) => run("pg_basebackup", "-R", "-c", "fast", "-D", data, "-d", from),
  })
  try {
    await until(async () => (await first.admin("SELECT 1 FROM pg_stat_replication")).length > 0)
    await waitFor(first, STANDBY)
    return standby
  } catch (error) {
    await standby.remove()
    throw error
  }
}
