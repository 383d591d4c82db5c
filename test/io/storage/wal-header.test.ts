// When a transaction may do without SQLite's sync of the WAL's header.

import { fdatasyncSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { expect, onTestFinished, test, vi } from "vitest"

import { usageError } from "../../../src/core/base/errors.ts"
import { openStoreFile, type Statements } from "../../../src/io/storage/sqlite-file.ts"
import { testDirectory } from "./directory.ts"

vi.mock("node:fs", { spy: true })

const INSERT = "INSERT INTO note VALUES (1)"

const sqliteSyncs = (db: Statements): boolean =>
  db.prepare("SELECT * FROM pragma_synchronous").get()?.["synchronous"] !== 0

function store() {
  const path = join(testDirectory(), "notes.db")
  const file = openStoreFile(path, {
    noun: "notes",
    applicationId: 1,
    versions: { oldest: 1, newest: 1 },
    schema: "CREATE TABLE note (number)",
    steps: [],
    timeoutMs: 100,
  })
  onTestFinished(() => file.close())
  /** @returns whether SQLite's own syncs were on. */
  const write = (): boolean =>
    file.transaction((db) => {
      db.prepare(INSERT).run()
      return sqliteSyncs(db)
    })
  expect(write()).toBe(true)
  return { file, path, write }
}

test("only the first write after a synced truncation does without it, and is still synced", () => {
  const { file, write } = store()
  vi.mocked(fdatasyncSync).mockClear()

  file.truncateWal()
  expect(fdatasyncSync).toHaveBeenCalledTimes(1)
  expect(write()).toBe(false)
  expect(fdatasyncSync).toHaveBeenCalledTimes(2)
  expect(write()).toBe(true)
})

test.each(["TRUNCATE", "RESTART"])(
  "it stays after a checkpoint (%s) of another process",
  (mode) => {
    const { file, path, write } = store()
    file.truncateWal()

    const other = new DatabaseSync(path)
    other.exec(`${INSERT}; PRAGMA wal_checkpoint(${mode})`)
    other.close()

    expect(write()).toBe(true)
  },
)

test("it stays if another process has truncated what this one wrote", () => {
  const { file, path, write } = store()
  file.truncateWal()
  write()

  const other = new DatabaseSync(path)
  other.exec("SELECT * FROM note; PRAGMA wal_checkpoint(TRUNCATE)")
  other.close()

  expect(write()).toBe(true)
})

test("a first write that fails leaves SQLite's syncs on for the next checkpoint", () => {
  const { file } = store()
  file.truncateWal()
  const refuse = (): never => {
    throw usageError("USAGE", "refused")
  }

  expect(() => file.transaction(refuse)).toThrow("refused")

  expect(file.read(sqliteSyncs)).toBe(true)
})
