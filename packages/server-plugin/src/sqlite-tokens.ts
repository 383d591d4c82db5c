/**
 * Keeps the records of an `oidc-provider` in a file, with Node's own SQLite. A server on a single
 * machine needs no other store.
 */

import { chmodSync, existsSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import type { Payload, TokenAdapter, TokenRecords, Write } from "./unit-of-work.ts"

const SCHEMA = `
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
CREATE TABLE IF NOT EXISTS records (
  model TEXT NOT NULL, id TEXT NOT NULL, payload TEXT NOT NULL, grant_id TEXT, user_code TEXT, uid TEXT,
  ends_at INTEGER NOT NULL, PRIMARY KEY (model, id)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS by_grant ON records (grant_id);
CREATE INDEX IF NOT EXISTS by_end ON records (ends_at);
`
const CLEAN_EVERY = 1_000

/**
 * Returns a store for the server's records in SQLite.
 *
 * @param database an open database, which the caller must close. Its files are made readable only
 * by the server's user.
 */
export function sqliteTokens(database: DatabaseSync): TokenRecords {
  closeFilesToOthers(database.location())
  database.exec(SCHEMA)
  const write = writer(database)
  const commit = (writes: readonly Write[]): boolean => {
    database.exec("BEGIN IMMEDIATE")
    try {
      const isDone = writes.every(write)
      database.exec(isDone ? "COMMIT" : "ROLLBACK")
      return isDone
    } catch (error) {
      database.exec("ROLLBACK")
      throw error
    }
  }
  const byId = finder(database, "id")
  const byUid = finder(database, "uid")
  const byUserCode = finder(database, "user_code")
  return {
    commit: async (writes) => commit(writes),
    adapter: (model): TokenAdapter => ({
      find: async (id) => byId(model, id),
      findByUid: async (uid) => byUid(model, uid),
      findByUserCode: async (code) => byUserCode(model, code),
      upsert: async (id, payload, expiresIn) =>
        void commit([{ type: "upsert", model, id, payload, expiresIn }]),
      consume: async (id) => void commit([{ type: "consume", model, id }]),
      destroy: async (id) => void commit([{ type: "destroy", model, id }]),
      revokeByGrantId: async (grantId) => void commit([{ type: "revoke", model, grantId }]),
    }),
  }
}

/**
 * Closes the files to other users, because anybody who can read a record has the login. SQLite
 * gives the same mode to the files that it makes beside the first one.
 */
function closeFilesToOthers(path: string | null): void {
  const files = path === null ? [] : [path, `${path}-wal`, `${path}-shm`].filter(existsSync)
  try {
    for (const file of files) chmodSync(file, 0o600)
  } catch {
    process.emitWarning(`other users can read the refresh tokens in ${path}: set its mode to 0600`)
  }
}

function finder(
  database: DatabaseSync,
  column: string,
): (model: string, value: string) => Payload | undefined {
  const select = database.prepare(
    `SELECT payload FROM records WHERE model = ? AND ${column} = ? AND ends_at >= ?`,
  )
  return (model, value) => {
    const row = select.get(model, value, Date.now())
    return row && (JSON.parse(String(row["payload"])) as Payload)
  }
}

/** Does one write of a transaction. Returns false if the token was already consumed. */
function writer(database: DatabaseSync): (write: Write) => boolean {
  const put = database.prepare("INSERT OR REPLACE INTO records VALUES (?, ?, ?, ?, ?, ?, ?)")
  const drop = database.prepare("DELETE FROM records WHERE model = ? AND id = ?")
  const dropGrant = database.prepare("DELETE FROM records WHERE grant_id = ?")
  const dropEnded = database.prepare("DELETE FROM records WHERE ends_at < ?")
  const use = database.prepare(
    "UPDATE records SET payload = json_set(payload, '$.consumed', ?) WHERE model = ? AND id = ? AND payload ->> '$.consumed' IS NULL",
  )
  let count = 0
  return (write) => {
    switch (write.type) {
      case "upsert": {
        const { expiresIn, id, model, payload } = write
        const { grantId = null, uid = null, userCode = null } = payload as Record<string, string>
        // A record without an end gets one that is decades away.
        const endsAt = Date.now() + (Number.isFinite(expiresIn) ? expiresIn : 1e9) * 1_000
        put.run(model, id, JSON.stringify(payload), grantId, userCode, uid, Math.round(endsAt))
        if ((count += 1) % CLEAN_EVERY === 0) dropEnded.run(Date.now())
        return true
      }
      case "consume":
        return use.run(Math.floor(Date.now() / 1_000), write.model, write.id).changes === 1
      case "destroy":
        drop.run(write.model, write.id)
        return true
      case "revoke":
        dropGrant.run(write.grantId)
        return true
      default:
        return write satisfies never
    }
  }
}
