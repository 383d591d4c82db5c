/**
 * Creates, recognises, opens and writes one SQLite file, and stops using it after a failure. This
 * file makes sure that writes survive a power failure, by syncing the WAL after each transaction.
 * `sqlite.ts` and `sqlite-journal.ts` define the tables.
 */

import { randomBytes } from "node:crypto"
import { closeSync, fdatasyncSync, openSync, statSync } from "node:fs"
import type { StatementSync } from "node:sqlite"
import { pathToFileURL } from "node:url"

import { sanitizeLine, isQuorateError, type QuorateError } from "../../core/base/errors.ts"
import { fsyncParentDirectory, renameUnlessExists, fsyncPath } from "../files/name-draft.ts"
import { removeDraft } from "../files/remove.ts"
import { DatabaseSync } from "../files/sqlite.ts"
import {
  isBusy,
  isCorruptionError,
  isDiskFullError,
  isReadOnly,
  toStoreError,
  storeForeign,
  storeUnusable,
} from "./sqlite-errors.ts"
import { walCheckpoints } from "./sqlite-wal.ts"

/** Describes one of quorate's kinds of SQLite file. */
export interface StoreFormat {
  /** Names the file in messages, for instance "state store". */
  readonly noun: string
  /**
   * SQLite's `application_id`, a positive 32-bit integer. It shows whether a file belongs to
   * quorate before anything in it is changed.
   */
  readonly applicationId: number
  /**
   * The values of SQLite's `user_version` that this program can read. A new file gets the oldest
   * one. The version is raised only to keep out older programs, which reject a version that they
   * don't know.
   */
  readonly versions: { readonly oldest: number; readonly newest: number }
  /**
   * The SQL statements that make the tables of the oldest version. They are released, so they must
   * never change.
   */
  readonly schema: string
  /**
   * The SQL statements that add later tables and columns, one text for each step. Older programs
   * ignore these tables and columns. A released step must never change. A process that only reads
   * may find a file in which the last steps are missing.
   */
  readonly steps: readonly string[]
  /** How long a transaction waits for another process, in ms. */
  readonly timeoutMs: number
}

/**
 * Compiles SQL statements. Each text is compiled only once, because compiling takes longer than
 * running.
 */
export type Statements = Pick<DatabaseSync, "prepare">

/**
 * An open file. After the first failure, every method throws the same error again. Consider a
 * failed fsync: the system may have dropped the pages that it could not write, and a second fsync
 * would still report success. A busy file or a full disk has lost nothing, so it stays usable.
 */
export interface StoreFile {
  /**
   * Runs `work` in one transaction. The result is safely on the disk when this returns.
   *
   * @throws what `work` throws, after a rollback, or a QuorateError of the kind `store` that names
   *   the file.
   */
  transaction<T>(work: (db: Statements) => T): T
  /**
   * Does the same without waiting for the disk, so a power failure may undo it. The next
   * {@link StoreFile.transaction} also saves this one.
   */
  note<T>(work: (db: Statements) => T): T
  /** Runs `work` without a transaction. It must not write. */
  read<T>(work: (db: Statements) => T): T
  /**
   * Moves everything to the main file and empties the WAL, so that old tokens disappear from the
   * disk.
   *
   * @returns false if another process was reading. Then try again after the next write.
   */
  truncateWal(): boolean
  /** See `Storage.onFailure`. */
  onFailure(listener: (error: QuorateError) => void): void
  /** Can be called at any time, also after a failure. */
  close(): void
}

/**
 * Opens the file, or makes it with mode 0600 if it is missing.
 *
 * @throws QuorateError `STORE_FOREIGN` if the file isn't a store of quorate. It was not changed
 *   then. `STORE_UNUSABLE` if the file is damaged, comes from a newer release, or can't be opened.
 */
export function openStoreFile(path: string, format: StoreFormat): StoreFile {
  try {
    if (sizeOf(path) === null) create(path, format)
    refuseForeign(path, format)
    const db = new DatabaseSync(path, { timeout: format.timeoutMs })
    try {
      setUpConnection(db, path, format)
      return storeFile(db, path, format)
    } catch (error) {
      db.close()
      throw error
    }
  } catch (error) {
    throw toStoreError(path, error)
  }
}

/** Makes a store that is only in memory. It ends with this process. */
export function memoryStore({ schema, steps }: StoreFormat): StoreFile {
  const db = new DatabaseSync(":memory:")
  db.exec([schema, ...steps].join(";"))
  const statements = compiledOnce(db)
  const run = <T>(work: (db: Statements) => T): T => {
    try {
      return work(statements)
    } catch (error) {
      throw toStoreError("memory", error)
    }
  }
  return {
    transaction: run,
    note: run,
    read: run,
    truncateWal: () => true,
    onFailure: () => {},
    close: () => {
      if (db.isOpen) db.close()
    },
  }
}

/**
 * Reads from the file, also while another process writes to it. This only changes SQLite's own
 * `-shm` and `-wal` files.
 *
 * @returns null if there is no file.
 * @throws QuorateError like {@link openStoreFile}.
 */
export function readStoreFile<T>(
  path: string,
  format: StoreFormat,
  work: (db: Statements) => T,
): T | null {
  try {
    if (sizeOf(path) === null) return null
    refuseForeign(path, format)
    return readBeside(path, format, work)
  } catch (error) {
    // SQLite can't read without an index for the WAL. It can't make one if the disk is full, or if
    // the profile is read-only, as in a container. But if the WAL is empty, no process is writing
    // and the main file contains everything.
    const hasNoIndex = isDiskFullError(error) || isReadOnly(path)
    const isWhole = hasNoIndex && (sizeOf(`${path}-wal`) ?? 0) === 0
    if (!isWhole) throw toStoreError(path, error)
    return readBeside(immutableUrl(path), format, work)
  }
}

function readBeside<T>(path: string | URL, format: StoreFormat, work: (db: Statements) => T): T {
  const db = new DatabaseSync(path, { timeout: format.timeoutMs, readOnly: true })
  try {
    refuseOtherVersions(db, String(path), format)
    return work(db)
  } finally {
    db.close()
  }
}

function storeFile(db: DatabaseSync, path: string, format: StoreFormat): StoreFile {
  let failure: QuorateError | null = null
  const wal = openSync(`${path}-wal`, "r+")
  const statements = compiledOnce(db)
  let failed: (error: QuorateError) => void = () => {}
  /** Returns the error for callers. */
  const rememberFailure = (error: unknown): unknown => {
    const said = toStoreError(path, error)
    if (!isQuorateError(said) || said.kind !== "store" || isBusy(error)) return said
    if (!isDiskFullError(error)) failure = said
    failed(said)
    return said
  }
  const guarded = <T>(work: () => T): T => {
    if (failure !== null) throw failure
    try {
      return work()
    } catch (error) {
      throw rememberFailure(error)
    }
  }
  const { empty, isEmptyOnDisk, limit } = walCheckpoints(db, format.timeoutMs, wal)
  const transaction = <T>(work: (db: Statements) => T): T => {
    const run = (): T => work(statements)
    const first = inFirstTransaction(db, isEmptyOnDisk, run)
    return first === null ? inTransaction(db, run) : first.result
  }
  const file: StoreFile = {
    transaction: (work) =>
      guarded(() => {
        const result = transaction(work)
        // SQLite's own sync takes twice as long. It also saves the file's times, for which the file
        // system has to write to its own journal.
        fdatasyncSync(wal)
        limit()
        return result
      }),
    note: (work) => guarded(() => transaction(work)),
    read: (work) => guarded(() => work(statements)),
    truncateWal: () => guarded(empty),
    onFailure: (listener) => void (failed = listener),
    close: () => {
      if (!db.isOpen) return
      closeSync(wal)
      db.close()
    },
  }
  try {
    guarded(limit)
    return file
  } catch (error) {
    closeSync(wal)
    throw error
  }
}

/**
 * Runs the first transaction of an empty WAL, which a refresh waits for, without the sync of the
 * WAL's new header. SQLite makes that sync so that a power failure can't leave the old header with
 * only some of its frames. That can't happen if the disk has neither any more.
 *
 * @returns null, without running `work`, if the sync is needed or the WAL isn't empty.
 */
function inFirstTransaction<T>(
  db: DatabaseSync,
  isEmptyOnDisk: () => boolean,
  work: () => T,
): { readonly result: T } | null {
  if (!isEmptyOnDisk()) return null
  db.exec("PRAGMA synchronous = OFF")
  try {
    // Another process may have written while this one waited for the lock.
    return inTransaction(db, () => (isEmptyOnDisk() ? { result: work() } : null))
  } finally {
    db.exec("PRAGMA synchronous = NORMAL")
  }
}

function inTransaction<T>(db: DatabaseSync, work: () => T): T {
  // Always use BEGIN and COMMIT. If a single statement commits by itself in `.get()`, an error of
  // that commit is lost.
  db.exec("BEGIN IMMEDIATE")
  try {
    const result = work()
    db.exec("COMMIT")
    return result
  } catch (error) {
    if (db.isTransaction) rollback(db)
    throw error
  }
}

/**
 * Keeps all compiled statements. There are only about twenty of them, because the texts are
 * constants.
 */
function compiledOnce(db: DatabaseSync): Statements {
  const compiled = new Map<string, StatementSync>()
  return {
    prepare: (sql) => {
      const statement = compiled.get(sql) ?? db.prepare(sql)
      compiled.set(sql, statement)
      return statement
    },
  }
}

/**
 * Makes the complete file under another name, and then renames it. So a process that dies here
 * doesn't leave half a store, and if two processes do this, the first one wins. This doesn't make a
 * missing directory, because the user may have deleted the profile while a process was still using
 * it.
 */
function create(path: string, format: StoreFormat): void {
  const draft = `${path}.${randomBytes(6).toString("hex")}.new`
  // Make the file with its final mode, because SQLite copies the mode to `-wal`, `-shm` and
  // `-journal`.
  closeSync(openSync(draft, "wx", 0o600))
  try {
    const db = new DatabaseSync(draft)
    try {
      // No other process uses the draft yet. So it isn't synced after each of these steps, but once
      // at the end.
      db.exec(`PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY; BEGIN;
        PRAGMA application_id = ${format.applicationId}; PRAGMA user_version = ${format.versions.oldest};
        ${format.schema}; COMMIT; PRAGMA journal_mode = WAL`)
    } finally {
      db.close()
    }
    fsyncPath(draft, "r+")
    renameUnlessExists(draft, path)
  } finally {
    removeDraft(draft)
  }
  fsyncParentDirectory(path)
}

/**
 * Returns null if there is no file. This must not open the file, because closing it again would
 * release this process's SQLite locks.
 */
function sizeOf(path: string): number | null {
  const stat = statSync(path, { throwIfNoEntry: false })
  if (stat === undefined) return null
  if (!stat.isFile()) throw storeForeign(path, "is not a file")
  return stat.size
}

function refuseForeign(path: string, format: StoreFormat): void {
  if (applicationIdAt(path, format.timeoutMs) === format.applicationId) return
  throw storeForeign(path, `isn't a quorate ${format.noun}`)
}

/** Reads the file's `application_id` without locks and without making other files. */
function applicationIdAt(path: string, timeoutMs: number): number {
  try {
    return readApplicationId(immutableUrl(path), 0)
  } catch (error) {
    // A process is writing, or was killed while it was writing. So the first page mentions pages
    // that are only in the WAL. Read again with the WAL, and wait if a process is just closing the
    // store.
    if (!isCorruptionError(error)) throw error
    return readApplicationId(path, timeoutMs)
  }
}

/**
 * Returns a URL that tells SQLite that no process is writing to the file. SQLite then neither makes
 * nor reads the files next to it.
 */
function immutableUrl(path: string): URL {
  const url = pathToFileURL(path)
  url.searchParams.set("immutable", "1")
  return url
}

function readApplicationId(path: string | URL, timeout: number): number {
  const db = new DatabaseSync(path, { readOnly: true, timeout })
  try {
    return Number(db.prepare("PRAGMA application_id").get()?.["application_id"])
  } finally {
    db.close()
  }
}

function refuseOtherVersions(db: DatabaseSync, path: string, format: StoreFormat): void {
  const version = Number(db.prepare("PRAGMA user_version").get()?.["user_version"])
  const { newest, oldest } = format.versions
  if (version < oldest) {
    throw storeUnusable(path, `was written before the first release (format ${version})`, {
      hint: "Choose a new `profile`, and log in.",
    })
  }
  if (version <= newest) return
  const needed = additionsOf(db).needs
  throw storeUnusable(path, `was written by a newer quorate (format ${version})`, {
    hint:
      needed === null
        ? `This version supports format ${newest}: update it.`
        : `Update this program to ${sanitizeLine(needed)} or newer.`,
  })
}

interface Additions {
  /** How many steps of its format the file already has. */
  readonly steps: number
  /**
   * The release that is needed to open the file. Each change that raises `user_version` sets it.
   */
  readonly needs: string | null
}

function additionsOf(db: DatabaseSync): Additions {
  const isThere = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'additions'").get()
  const row = isThere && db.prepare("SELECT steps, needs FROM additions").get()
  const needs = row?.["needs"]
  return { steps: Number(row?.["steps"] ?? 0), needs: typeof needs === "string" ? needs : null }
}

const ADDITIONS = `CREATE TABLE IF NOT EXISTS additions (id INTEGER PRIMARY KEY CHECK (id = 1),
  steps INTEGER NOT NULL, needs TEXT) STRICT`

/**
 * Stores which release is needed to open the file. Programs that don't know its `user_version` show
 * it to the user.
 */
export function recordRequiredRelease(db: Statements, release: string | null): void {
  db.prepare(ADDITIONS).run()
  db.prepare(
    "INSERT INTO additions VALUES (1, 0, ?) ON CONFLICT DO UPDATE SET needs = excluded.needs",
  ).run(release)
}

/** Adds all missing steps to the file, or none if this process dies. */
function addSteps(db: DatabaseSync, { steps }: StoreFormat): void {
  if (steps.length === 0 || additionsOf(db).steps >= steps.length) return
  db.exec("BEGIN IMMEDIATE")
  try {
    // Count again, because another process may have been faster.
    const missing = steps.slice(additionsOf(db).steps)
    const count = `${ADDITIONS};
      INSERT INTO additions VALUES (1, ${steps.length}, NULL)
        ON CONFLICT DO UPDATE SET steps = excluded.steps`
    if (missing.length > 0) db.exec([...missing, count].join(";\n"))
    db.exec("COMMIT")
  } catch (error) {
    if (db.isTransaction) rollback(db)
    throw error
  }
}

function rollback(db: DatabaseSync): void {
  try {
    db.exec("ROLLBACK")
  } catch {
    // The first error is reported. SQLite rolls back by itself when the file is opened again.
  }
}

/**
 * With these settings SQLite syncs only when it starts the WAL or moves it to the main file,
 * because the code here syncs the commits. `secure_delete` overwrites deleted content.
 */
const DURABILITY = `PRAGMA synchronous = NORMAL; PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON;
  PRAGMA secure_delete = ON`

function setUpConnection(db: DatabaseSync, path: string, format: StoreFormat): void {
  // Turn off SQLite's own checkpoints, because it ignores their errors. `sqlite-wal.ts` does this
  // work.
  db.exec(`${DURABILITY}; PRAGMA wal_autocheckpoint = 0; PRAGMA trusted_schema = OFF;
    PRAGMA cell_size_check = ON`)
  refuseOtherVersions(db, path, format)
  const mode = db.prepare("PRAGMA journal_mode = WAL").all()[0]?.["journal_mode"]
  if (mode !== "wal")
    throw storeUnusable(path, "is on a file system that doesn't support SQLite's WAL mode")
  const check = db.prepare("PRAGMA quick_check(1)").all()[0]?.["quick_check"]
  if (check !== "ok") throw storeUnusable(path, "is damaged")
  addSteps(db, format)
}
