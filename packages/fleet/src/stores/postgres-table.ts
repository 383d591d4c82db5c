/**
 * The table with a fleet's records in PostgreSQL, and its statements. The statements have no names,
 * because poolers reject named ones.
 */

import { invalidOption } from "./errors.ts"

/** The prefix must be short, because PostgreSQL truncates names of more than 63 bytes. */
const PREFIX = /^[a-z_][a-z0-9_]{0,39}$/

export interface TableStatements {
  readonly channel: string
  /** Users who may not create tables ask their administrator to run this. */
  readonly definition: string
  readonly read: string
  readonly insert: string
  readonly update: string
  /** Finds a record if the revision is its newest one. */
  readonly isNewest: string
  /** Writes the same record once more, in order to wait for the standbys. */
  readonly secure: string
  readonly announced: string
  /**
   * Identifies the copy of the table, which changes when a dump is restored, and the server's run.
   * A run is `whole` if it started within 10 s of the checkpoint that ended the previous run. A
   * directory that was copied back has an older checkpoint.
   */
  readonly signs: string
}

/**
 * A write only counts when it is on the disk, and on the disks of all synchronous standbys,
 * whatever the database's settings are.
 */
const SELECT_DURABLY = `
  SELECT revision,
    CASE WHEN current_setting('synchronous_commit') IN ('off', 'local')
      THEN set_config('synchronous_commit', 'on', true) END`
/** A write may arrive twice. The notice is sent in the same transaction. */
const SELECT_AND_NOTIFY = `${SELECT_DURABLY}, CASE WHEN told = revision THEN pg_notify($5, name) END FROM written`

export function buildTableStatements(prefix: string): TableStatements {
  if (!PREFIX.test(prefix)) {
    throw invalidOption(
      "prefix becomes the name of a table: use up to 40 lower-case letters, digits and _",
    )
  }
  const table = `${prefix}_records`
  return {
    channel: prefix,
    definition: `CREATE TABLE ${table} (name text COLLATE "C" PRIMARY KEY, revision text NOT NULL, record bytea NOT NULL, told text)`,
    read: `
      SELECT pg_is_in_recovery() AS replica, revision, record, told
      FROM (SELECT 1) AS one LEFT JOIN ${table} ON name = $1`,
    insert: `
      WITH written AS (
        INSERT INTO ${table} AS old (name, revision, record, told)
        VALUES ($1, $2, $3, CASE WHEN $4 THEN $2 END)
        ON CONFLICT (name) DO UPDATE SET revision = excluded.revision
          WHERE old.revision = excluded.revision
        RETURNING name, revision, told
      )${SELECT_AND_NOTIFY}`,
    update: `
      WITH written AS (
        UPDATE ${table}
        SET revision = $2, record = $3, told = CASE WHEN $4 THEN $2 ELSE told END
        WHERE name = $1 AND revision IN ($6, $2)
        RETURNING name, revision, told
      )${SELECT_AND_NOTIFY}`,
    isNewest: `SELECT 1 FROM ${table} WHERE name = $1 AND revision = $2 AND NOT pg_is_in_recovery()`,
    secure: `
      WITH written AS (
        UPDATE ${table} SET told = told WHERE name = $1 AND revision = $2 RETURNING revision
      )${SELECT_DURABLY} FROM written`,
    announced: `SELECT name, told FROM ${table} WHERE name = ANY($1)`,
    signs: `
      SELECT concat_ws('.', system_identifier, pg_relation_filenode('${table}')) AS copy,
        extract(epoch FROM started)::text AS run,
        checkpoint_time >= started - interval '10 s'
          AND checkpoint_time < date_trunc('second', started) AS whole
      FROM pg_control_system(), pg_control_checkpoint(), pg_postmaster_start_time() AS started`,
  }
}

/**
 * Returns the timeline to which the database writes. It changes when a backup is restored or a
 * standby is promoted.
 */
export const READ_TIMELINE_SQL =
  "SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) AS life"
