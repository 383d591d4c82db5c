// When a store of an older release is opened, the tables and columns of later releases are added to
// it. Older releases can still open it afterwards.

import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { expect, test } from "vitest"

import { isQuorateError } from "../../../src/core/base/errors.ts"
import {
  openStoreFile,
  type StoreFile,
  type StoreFormat,
} from "../../../src/io/storage/sqlite-file.ts"
import { sqliteStorage, sqliteView } from "../../../src/io/storage/sqlite.ts"
import { testDirectory } from "./directory.ts"

const FIRST: StoreFormat = {
  noun: "test store",
  applicationId: 0x74657374,
  versions: { oldest: 1, newest: 1 },
  timeoutMs: 1_000,
  schema: "CREATE TABLE t (n INTEGER PRIMARY KEY) STRICT; INSERT INTO t VALUES (7)",
  steps: [],
}
const SECOND = { ...FIRST, steps: ["ALTER TABLE t ADD COLUMN more TEXT", "CREATE TABLE u (n)"] }

const columns = (file: StoreFile): readonly unknown[] =>
  file.read((db) => {
    const sql =
      "SELECT m.name || '.' || p.name AS it FROM sqlite_schema m, pragma_table_info(m.name) p"
    return db
      .prepare(`${sql} WHERE m.name <> 'additions' ORDER BY it`)
      .all()
      .map(({ it }) => it)
  })

function withStore<T>(path: string, format: StoreFormat, work: (file: StoreFile) => T): T {
  const file = openStoreFile(path, format)
  try {
    return work(file)
  } finally {
    file.close()
  }
}

test("a later release extends the store once, and an older release can still open it", () => {
  const path = join(testDirectory(), "state.db")
  expect(withStore(path, FIRST, columns)).toEqual(["t.n"])

  expect(withStore(path, SECOND, columns)).toEqual(["t.more", "t.n", "u.n"])
  withStore(path, SECOND, (file) =>
    file.transaction((db) => db.prepare("UPDATE t SET more = 'kept'").run()),
  )

  withStore(path, FIRST, (file) =>
    file.transaction((db) => db.prepare("INSERT INTO t (n) VALUES (8)").run()),
  )
  const rows = withStore(
    path,
    { ...SECOND, steps: [...SECOND.steps, "CREATE TABLE v (n)"] },
    (file) =>
      file.read((db) =>
        db
          .prepare("SELECT n, more FROM t")
          .all()
          .map((row) => ({ ...row })),
      ),
  )
  expect(rows).toEqual([
    { n: 7, more: "kept" },
    { n: 8, more: null },
  ])
})

test("an extension of the store that fails leaves the file as it was", () => {
  const path = join(testDirectory(), "state.db")
  withStore(path, FIRST, () => {})

  const steps = [...SECOND.steps, "CREATE TABLE u (n)"]
  expect(() => withStore(path, { ...FIRST, steps }, () => {})).toThrow(path)

  expect(withStore(path, FIRST, columns)).toEqual(["t.n"])
  expect(withStore(path, SECOND, columns)).toEqual(["t.more", "t.n", "u.n"])
})

test("a store whose log has a higher level stays shut for programs that cannot read it", () => {
  const path = join(testDirectory(), "state.db")
  const first: StoreFormat = {
    ...FIRST,
    applicationId: 0x71756f73,
    versions: { oldest: 2, newest: 2 },
  }
  const storage = sqliteStorage(path)
  storage.bootstrap({
    hard: { term: 0, votedFor: null },
    snapshot: {
      index: 0,
      term: 0,
      config: { voters: ["a.0"], learners: [] },
      data: new Uint8Array(),
    },
    entries: [],
  })
  const entry = { type: "app", term: 1, data: new Uint8Array(1) } as const
  storage.commit({
    seq: 1,
    hard: { term: 1, votedFor: null },
    append: [{ ...entry, index: 1, id: "x" }],
  })
  withStore(path, first, () => {})

  storage.commit({ seq: 2, append: [{ ...entry, index: 2, id: "level.2.x" }], level: 2 })
  storage.commit({ seq: 3, append: [{ ...entry, index: 3, id: "y" }] })
  storage.close()

  expect(() => withStore(path, first, () => {})).toThrow(
    expect.objectContaining({ hint: "Update this program to 0.14.2 or newer." }),
  )
  expect(sqliteView(path).load()?.entries).toHaveLength(3)
})

test("a store that needs a later release names it", () => {
  const path = join(testDirectory(), "state.db")
  sqliteStorage(path).close()
  const db = new DatabaseSync(path)
  db.exec(`PRAGMA user_version = 9; CREATE TABLE additions (id, steps, needs);
    INSERT INTO additions VALUES (1, 0, '0.9.0')`)
  db.close()

  for (const open of [() => sqliteStorage(path), () => sqliteView(path).load()]) {
    const error = ((): unknown => {
      try {
        return open()
      } catch (thrown) {
        return thrown
      }
    })()
    expect(isQuorateError(error) && [error.code, error.hint]).toEqual([
      "STORE_UNUSABLE",
      "Update this program to 0.9.0 or newer.",
    ])
  }
})
