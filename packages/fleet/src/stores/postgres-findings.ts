/** Checks what the settings of PostgreSQL mean for a login. */

import type { StoreFinding } from "./fleet-store.ts"
import { findingsOf, type Verdict } from "./finding.ts"
import type { Row } from "./postgres-pool.ts"

export const READ_SETTINGS = `
  SELECT current_setting('fsync') AS fsync, current_setting('synchronous_commit') AS commits,
    current_setting('synchronous_standby_names') AS synchronous,
    (SELECT count(*)::int FROM pg_stat_replication) AS standbys,
    pg_postmaster_start_time() > now() - interval '1 min' AS recent`

/**
 * @param hasNotices true if notices arrive.
 * @param isWhole true if PostgreSQL was shut down properly before its last start. Null if it
 *   doesn't tell.
 */
export function postgresFindings(
  row: Row,
  hasNotices: boolean,
  isWhole: boolean | null,
): readonly StoreFinding[] {
  return findingsOf({
    durability: durability(row),
    replicas: standbys(row),
    notices: notices(hasNotices),
    ...(row["recent"] === true && isWhole === false && { start: UNCLEAN_START }),
  })
}

const UNCLEAN_START: Verdict = [
  "PostgreSQL has just started without a proper shutdown, so the first refresh waits for 15 seconds",
  "if it sleeps when idle, turn that off, because each wake looks like a restored backup",
]

function durability({ commits, fsync }: Row): Verdict {
  if (fsync === "off") {
    const hint = "set fsync to on"
    return ["a power failure can destroy the database, and every login in it", hint]
  }
  if (commits !== "off" && commits !== "local") return ["every write is on the disk"]
  return [`every write of a login is on the disk, although synchronous_commit is ${commits}`]
}

function standbys({ standbys: count, synchronous }: Row): Verdict {
  if (count === 0) return ["there is no standby, so no failover can lose a write"]
  if (synchronous !== "") return [`every write is also on the standby: ${String(synchronous)}`]
  const hint = "set synchronous_standby_names"
  return [
    "after a failover, the standby may not have the refresh " +
      "lock, which can cause the loss of a login",
    hint,
  ]
}

function notices(isHeard: boolean): Verdict {
  if (isHeard) return ["processes are notified of changes immediately"]
  const hint = "set `listen` to a URL that bypasses the pooler"
  return [
    "the pooler doesn't deliver notifications, so waiting callers poll four times a second",
    hint,
  ]
}
