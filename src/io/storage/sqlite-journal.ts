/**
 * The refresh worker's journal, `courier.db`, with one row for each attempt to refresh. This file
 * decides when a row may be made, changed and deleted. The process that holds the refresh worker's
 * lock decides what follows from a row (docs/internals/protocol.md, "After a crash").
 */

import { invariant } from "../../core/base/assert.ts"
import type { AttemptKey, AttemptRecord } from "../../core/refresh/types.ts"
import type { Journal, UptimeMoment } from "../../core/ports/refresh-worker.ts"
import { DamageError } from "./sqlite-errors.ts"
import {
  memoryStore,
  openStoreFile,
  readStoreFile,
  type StoreFile,
  type StoreFormat,
} from "./sqlite-file.ts"
import { bytesIn, integerIn, type Row, textIn } from "./sqlite-rows.ts"

/** The letters "quoj". This number never changes. */
const APPLICATION_ID = 0x71756f6a

const FORMAT: StoreFormat = {
  noun: "courier's journal",
  applicationId: APPLICATION_ID,
  versions: { oldest: 2, newest: 2 },
  // The primary process and the refresh worker both write to this file, but each write takes less
  // than a millisecond.
  timeoutMs: 2000,
  schema: `
    CREATE TABLE attempt (epoch INTEGER NOT NULL, generation INTEGER NOT NULL, parent TEXT NOT NULL,
      turn INTEGER NOT NULL, attempt INTEGER NOT NULL, phase TEXT NOT NULL, sealed BLOB, at_ms INTEGER NOT NULL,
      PRIMARY KEY (epoch, generation, parent, turn, attempt)) STRICT;
    CREATE TABLE intent (parent TEXT NOT NULL, proposal TEXT NOT NULL, at_ms INTEGER NOT NULL,
      PRIMARY KEY (parent, proposal)) STRICT;`,
  steps: [
    "ALTER TABLE attempt ADD COLUMN boot TEXT; ALTER TABLE attempt ADD COLUMN uptime_ms REAL",
  ],
}

const SENDS = `SELECT COUNT(*) AS n FROM attempt
  WHERE epoch = ? AND generation = ? AND parent = ? AND phase <> 'void'`

/**
 * Rows are kept for at least this long, in ms. That is much longer than a refresh worker can run:
 * it may only start its request within 5 s, and the request ends after 120 s.
 */
const TOMBSTONE_MS_MIN = 24 * 60 * 60 * 1000

/**
 * Opens the journal, and makes it if it is missing. Several processes may have it open, but only
 * the holder of the refresh worker's lock may draw conclusions from a row. Opening the journal
 * deletes rows that are settled or void and older than 24 hours. All other rows stay, because their
 * refresh token may have been used.
 *
 * @param nowMs the wall clock in epoch ms. It only decides how old a row is. @defaultValue Date.now
 * @throws QuorateError `STORE_FOREIGN` or `STORE_UNUSABLE` that names the file.
 */
export function sqliteJournal(path: string, nowMs: () => number = Date.now): Journal {
  const file = openStoreFile(path, FORMAT)
  deleteOldRows(file, nowMs() - TOMBSTONE_MS_MIN)
  return journalIn(file, nowMs)
}

/**
 * Returns the same journal in memory, for a process that doesn't keep files. If the process ends, a
 * server's response that isn't in the log yet is lost.
 */
export function memoryJournal(): Journal {
  const file = memoryStore(FORMAT)
  const journal = journalIn(file, () => Math.round(performance.now()))
  return {
    ...journal,
    settle(key) {
      journal.settle(key)
      file.note((db) => db.prepare(FORGET).run(SETTLED_MAX))
    },
  }
}

/**
 * Returns the attempts whose request has begun to leave. Another process may be writing.
 *
 * @throws QuorateError like {@link sqliteJournal}.
 */
export function claimedAttempts(path: string): readonly AttemptKey[] {
  const sql = "SELECT epoch, generation, parent, turn, attempt FROM attempt WHERE phase <> 'void'"
  return readStoreFile(path, FORMAT, (db) => db.prepare(sql).all().map(keyIn)) ?? []
}

function journalIn(file: StoreFile, nowMs: () => number): Journal {
  const run = (sql: string, key: AttemptKey, ...more: (number | Uint8Array)[]): boolean =>
    file.transaction((db) => Number(db.prepare(sql).run(...more, ...columnsOf(key)).changes) > 0)
  const read = <T>(key: AttemptKey, work: (row: Row | undefined) => T): T =>
    file.read((db) => work(db.prepare(`SELECT * FROM attempt ${WHERE}`).get(...columnsOf(key))))
  /** Makes a row and deletes the intents for its token, in one transaction. */
  const insert = (sql: string, key: AttemptKey, at?: UptimeMoment): boolean =>
    file.transaction((db) => {
      const made = Number(db.prepare(sql).run(nowMs(), ...columnsOf(key)).changes) > 0
      if (made && at !== undefined) db.prepare(MOMENT).run(at.boot, at.uptimeMs, ...columnsOf(key))
      if (made) db.prepare("DELETE FROM intent WHERE parent = ?").run(key.parent)
      return made
    })
  const count = (sql: string, ...values: (string | number)[]): number =>
    file.read((db) => integerIn(db.prepare(sql).get(...values) ?? {}, "n"))

  return {
    read: (key) => read(key, recordIn),
    intend: (parent, proposal) =>
      file.transaction((db) => {
        db.prepare(INTEND).run(parent, proposal, nowMs())
      }),
    intends: (parent, proposal) => count(INTENTS, parent, proposal) > 0,
    sends: ({ epoch, generation, parent }) => count(SENDS, epoch, generation, parent),
    latest: ({ epoch, generation, parent, lock }) =>
      count(
        `SELECT COALESCE(MAX(attempt), 0) AS n FROM attempt
         WHERE epoch = ? AND generation = ? AND parent = ? AND turn = ?`,
        epoch,
        generation,
        parent,
        lock,
      ),
    claim: (key, at) => insert(CLAIM, key, at),
    claimedAt: (key) => read(key, momentIn),
    answer: (key, sealed) => {
      // This also replaces a response that is already there. The earlier write may have reached the
      // file although its sync has failed.
      const sql = `UPDATE attempt SET phase = 'answered', sealed = ? ${WHERE} AND phase IN ('sending', 'answered')`
      // If the row is settled, the new tokens have already reached the log through the pipe, and
      // don't have to be stored.
      const done = run(sql, key, sealed) || read(key, isSettled)
      invariant(done, "a response to an attempt that was not claimed")
    },
    void: (key) => insert(VOID, key),
    answered: () =>
      file.read((db) =>
        db
          .prepare(
            "SELECT * FROM attempt WHERE phase = 'answered' ORDER BY epoch, generation, turn, attempt",
          )
          .all()
          .map((row) => ({ key: keyIn(row), sealed: bytesIn(row, "sealed") })),
      ),
    settle: (key) => {
      const sql = `UPDATE attempt SET phase = 'settled', sealed = NULL, at_ms = ? ${WHERE} AND phase <> 'void'`
      // This write needs no sync of its own. Emptying the WAL syncs it, and a response that comes
      // back after a power failure is settled again.
      const isChanged = file.note((db) => {
        return Number(db.prepare(sql).run(nowMs(), ...columnsOf(key)).changes) > 0
      })
      if (isChanged) file.truncateWal()
    },
    close: () => file.close(),
  }
}

/**
 * How many settled rows to keep in memory. Only the newest rows of a login are read, and with
 * thousands of logins the others would fill the memory.
 */
const SETTLED_MAX = 1_000
const FORGET = `DELETE FROM attempt WHERE rowid IN
  (SELECT rowid FROM attempt WHERE phase = 'settled' ORDER BY at_ms DESC, rowid DESC LIMIT -1 OFFSET ?)`
const INTEND = "INSERT OR REPLACE INTO intent (parent, proposal, at_ms) VALUES (?, ?, ?)"
const INTENTS = "SELECT COUNT(*) AS n FROM intent WHERE parent = ? AND proposal = ?"
/** The inner SELECT gives each value a name, so that the condition can use it again. */
const CLAIM = `INSERT INTO attempt (phase, at_ms, epoch, generation, parent, turn, attempt)
  SELECT 'sending', new.* FROM
    (SELECT ? AS at_ms, ? AS epoch, ? AS generation, ? AS parent, ? AS turn, ? AS attempt) AS new
  WHERE NOT EXISTS (SELECT 1 FROM attempt AS old WHERE old.epoch = new.epoch AND old.generation = new.generation
    AND old.parent = new.parent AND old.turn = new.turn AND old.attempt >= new.attempt)`
const VOID = `INSERT OR IGNORE INTO attempt (phase, at_ms, epoch, generation, parent, turn, attempt)
  VALUES ('void', ?, ?, ?, ?, ?, ?)`
const WHERE = "WHERE epoch = ? AND generation = ? AND parent = ? AND turn = ? AND attempt = ?"
const MOMENT = `UPDATE attempt SET boot = ?, uptime_ms = ? ${WHERE}`

function columnsOf(key: AttemptKey): [number, number, string, number, number] {
  return [key.epoch, key.generation, key.parent, key.lock, key.attempt]
}

function keyIn(row: Row): AttemptKey {
  return {
    epoch: integerIn(row, "epoch"),
    generation: integerIn(row, "generation"),
    parent: textIn(row, "parent"),
    lock: integerIn(row, "turn"),
    attempt: integerIn(row, "attempt"),
  }
}

/**
 * Deletes old rows. Usually there are none. So this counts them first, because deleting would make
 * the caller wait for a sync.
 */
function deleteOldRows(file: StoreFile, oldestMs: number): void {
  try {
    const sql = `SELECT (SELECT COUNT(*) FROM intent WHERE at_ms < ?) + (SELECT COUNT(*) FROM attempt
      WHERE phase IN ('void', 'settled') AND at_ms < ?) AS n`
    if (file.read((db) => integerIn(db.prepare(sql).get(oldestMs, oldestMs) ?? {}, "n")) === 0)
      return
    const forgotten = file.transaction((db) => {
      db.prepare("DELETE FROM intent WHERE at_ms < ?").run(oldestMs)
      const old = "DELETE FROM attempt WHERE phase IN ('void', 'settled') AND at_ms < ?"
      return Number(db.prepare(old).run(oldestMs).changes)
    })
    if (forgotten > 0) file.truncateWal()
  } catch (error) {
    file.close()
    throw error
  }
}

/** Returns null for a row from an older program, which doesn't know these columns. */
function momentIn({ boot, uptime_ms: uptimeMs }: Row = {}): UptimeMoment | null {
  return typeof boot === "string" && typeof uptimeMs === "number" ? { boot, uptimeMs } : null
}

function isSettled(row: Row | undefined): boolean {
  return row?.["phase"] === "settled"
}

function recordIn(row: Row | undefined): AttemptRecord {
  if (row === undefined) return { type: "none" }
  const phase = textIn(row, "phase")
  switch (phase) {
    case "answered":
      return { type: "answered", sealed: bytesIn(row, "sealed") }
    // The response of a settled attempt was deleted. A process that still asks has to assume that
    // the request was sent.
    case "settled":
    case "sending":
      return { type: "sending" }
    case "void":
      return { type: "void" }
    default:
      throw new DamageError("an attempt has an unknown phase")
  }
}
