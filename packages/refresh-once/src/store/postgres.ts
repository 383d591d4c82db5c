/** A `RefreshStore` in PostgreSQL, through the application's `pg` pool. */

import { type PostgresPool, ReservingPool, type Result } from "./reserving-pool.ts"
import { sweeper } from "./sweeper.ts"
import { CONNECTIONS, RESERVE, type Store } from "./types.ts"

const UNDEFINED_TABLE = "42P01"
/**
 * Concurrent `CREATE TABLE IF NOT EXISTS` statements can fail, so the advisory lock orders them.
 */
const CREATE = `SELECT pg_advisory_xact_lock(hashtext('refresh_once'));
  CREATE TABLE IF NOT EXISTS refresh_once (
    key text PRIMARY KEY, value text NOT NULL, expires_at timestamptz NOT NULL)`
const EXPIRY = "clock_timestamp() + $3 * interval '1 millisecond'"
const SELECT = "SELECT value FROM refresh_once WHERE key = $1 AND expires_at > clock_timestamp()"
const INSERT = `INSERT INTO refresh_once AS old (key, value, expires_at) VALUES ($1, $2, ${EXPIRY})
  ON CONFLICT (key) DO UPDATE SET value = $2, expires_at = excluded.expires_at
  WHERE old.expires_at <= clock_timestamp()`
const UPDATE = `UPDATE refresh_once SET value = $2, expires_at = ${EXPIRY}
  WHERE key = $1 AND value = $4 AND expires_at > clock_timestamp()`
const IS_OPEN = "SELECT 1 FROM pg_stat_activity WHERE pid = $1"
const SWEEP = "DELETE FROM refresh_once WHERE expires_at <= clock_timestamp()"

/** An application may call `refreshOnce` for each request. All calls share one reservation. */
const pools = /* @__PURE__ */ new WeakMap<PostgresPool, ReservingPool>()

export function postgresStore(given: PostgresPool): Store {
  const pool = pools.get(given) ?? new ReservingPool(given)
  pools.set(given, pool)
  /** Creates the table only if it is missing, because the role may lack the privilege. */
  const query = async (text: string, values: readonly unknown[]): Promise<Result> => {
    try {
      return await pool.query(text, values)
    } catch (error) {
      if ((error as { code?: unknown }).code !== UNDEFINED_TABLE) throw error
      await pool.query(CREATE)
      return pool.query(text, values)
    }
  }
  // Expired rows are never read, so a failed sweep only leaves them to the next one.
  const sweepAfter = sweeper(() => void query(SWEEP, []).catch(() => {}))
  return {
    [RESERVE]: () => pool.reserve(),
    [CONNECTIONS]: {
      own: async () => pool.processId?.toString(),
      isOpen: async (name) => (await pool.query(IS_OPEN, [name])).rowCount === 1,
    },
    get: async (key) => (await query(SELECT, [key])).rows[0]?.value ?? null,
    async compareAndSet(key, expected, value, ttlMs) {
      const { rowCount } = await (expected === null
        ? query(INSERT, [key, value, ttlMs])
        : query(UPDATE, [key, value, ttlMs, expected]))
      sweepAfter(ttlMs)
      return rowCount === 1
    },
  }
}
