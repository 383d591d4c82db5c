// Files that belong to another program, can't be read, or are damaged. A store rejects them with an
// error that names the file, and doesn't change them.

import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  truncateSync,
  writeFileSync,
} from "node:fs"
import { dirname, join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { describe, expect, onTestFinished, test } from "vitest"
import { isQuorateError, type QuorateError } from "../../../src/core/base/errors.ts"
import { genesis } from "../../../src/core/raft/durability.ts"
import { openStoreFile, type Statements } from "../../../src/io/storage/sqlite-file.ts"
import { sqliteJournal } from "../../../src/io/storage/sqlite-journal.ts"
import { sqliteStorage, sqliteView } from "../../../src/io/storage/sqlite.ts"
import { testDirectory } from "./directory.ts"

const GENESIS = genesis({ voters: ["a"], learners: [] }, Uint8Array.of(1, 2, 3))

/**
 * Returns the error that `work` throws. It must be a QuorateError of kind `store` whose message
 * names `path`.
 */
function storeFailure(path: string, work: () => unknown): QuorateError {
  try {
    work()
  } catch (error) {
    if (isQuorateError(error) && error.kind === "store" && error.message.includes(path))
      return error
    throw error
  }
  throw new Error("nothing was refused")
}

/**
 * Creates an undamaged state store with a genesis, three entries and a blob of several pages, and
 * closes it.
 */
function soundStore(): string {
  const path = join(testDirectory(), "state.db")
  const storage = sqliteStorage(path)
  storage.bootstrap(GENESIS)
  storage.commit({
    seq: 1,
    hard: { term: 1, votedFor: "a" },
    append: [1, 2, 3].map((index) => ({
      type: "app",
      index,
      term: 1,
      id: `p${index}`,
      data: new Uint8Array(500).fill(index),
    })),
  })
  storage.writeBlob("view", new Uint8Array(20_000).fill(9))
  storage.close()
  return path
}

/** Changes the database with SQL, without the store's own code. */
function tamper(path: string, sql: string): void {
  const db = new DatabaseSync(path)
  db.exec(sql)
  db.close()
}

const OPENERS = [
  ["sqliteStorage", sqliteStorage],
  ["sqliteJournal", sqliteJournal],
  ["sqliteView", (path: string) => sqliteView(path).readBlob("view")],
] as const

describe.each(OPENERS)("%s", (_, open) => {
  test("a store rejects another program's database, and does not change it", () => {
    const path = join(testDirectory(), "state.db")
    tamper(
      path,
      "CREATE TABLE note (text); INSERT INTO note VALUES ('mine'); PRAGMA user_version = 1",
    )
    const before = readFileSync(path)

    const { code } = storeFailure(path, () => open(path))

    expect(code).toBe("STORE_FOREIGN")
    expect(readFileSync(path)).toEqual(before)
    expect(readdirSync(dirname(path))).toEqual(["state.db"])
  })

  test("a store rejects another program's database that is in use, and does not disturb that program", () => {
    const path = join(testDirectory(), "state.db")
    const owner = new DatabaseSync(path, { timeout: 0 })
    onTestFinished(() => owner.close())
    owner.exec("PRAGMA journal_mode = WAL; CREATE TABLE note (text); BEGIN IMMEDIATE")
    owner.exec("INSERT INTO note VALUES ('mine')")
    const before = readFileSync(path)

    const { code } = storeFailure(path, () => open(path))

    expect(code).toBe("STORE_FOREIGN")
    expect(readFileSync(path)).toEqual(before)
    owner.exec("COMMIT")
    expect(owner.prepare("SELECT text FROM note").all()).toHaveLength(1)
  })

  test("a store rejects an empty database with another application id", () => {
    const path = join(testDirectory(), "state.db")
    tamper(path, "PRAGMA application_id = 77")
    const before = readFileSync(path)

    expect(storeFailure(path, () => open(path)).code).toBe("STORE_FOREIGN")
    expect(readFileSync(path)).toEqual(before)
  })

  test.each([
    ["text", "these are my notes\n".repeat(400)],
    ["nothing", ""],
    ["one byte", "x"],
    ["zeros", "\0".repeat(8192)],
  ])("a store rejects a file that is no database: %s", (_what, text) => {
    const path = join(testDirectory(), "state.db")
    writeFileSync(path, text)

    expect(storeFailure(path, () => open(path)).code).toBe("STORE_FOREIGN")
    expect(readFileSync(path, "utf8")).toBe(text)
  })

  test("a store rejects a directory in place of its file", () => {
    const path = join(testDirectory(), "state.db")
    mkdirSync(path)

    expect(storeFailure(path, () => open(path)).code).toBe("STORE_FOREIGN")
  })
})

test("the state store and the refresh worker's journal reject each other's file", () => {
  const directory = testDirectory()
  const [state, journal] = [join(directory, "state.db"), join(directory, "courier.db")]
  sqliteStorage(state).close()
  sqliteJournal(journal).close()

  expect(storeFailure(state, () => sqliteJournal(state)).code).toBe("STORE_FOREIGN")
  expect(storeFailure(journal, () => sqliteStorage(journal)).code).toBe("STORE_FOREIGN")
})

test.each(OPENERS.filter(([name]) => name !== "sqliteJournal"))(
  "a store of another version is rejected and not changed: %s",
  (_, open) => {
    for (const [version, what] of [
      [1, "before the first release"],
      [99, "a newer"],
    ]) {
      const path = soundStore()
      tamper(path, `PRAGMA user_version = ${version}; PRAGMA wal_checkpoint(TRUNCATE)`)
      const before = readFileSync(path)

      const error = storeFailure(path, () => open(path))

      expect(error.code).toBe("STORE_UNUSABLE")
      expect(error.message).toContain(what)
      expect(readFileSync(path)).toEqual(before)
    }
  },
)

test("a store in a directory that cannot be created fails with its path", () => {
  const file = join(testDirectory(), "file")
  writeFileSync(file, "")
  const path = join(file, "state.db")

  expect(storeFailure(path, () => sqliteStorage(path)).code).toBe("STORE_UNUSABLE")
  expect(storeFailure(path, () => sqliteJournal(path)).code).toBe("STORE_UNUSABLE")
})

test.each([0.9, 0.5, 0.2])("a store that was cut to %d of its size is rejected", (part) => {
  const path = soundStore()
  truncateSync(path, Math.floor(readFileSync(path).length * part))
  const before = readFileSync(path)

  expect(storeFailure(path, () => sqliteStorage(path)).code).toBe("STORE_UNUSABLE")
  expect(readFileSync(path)).toEqual(before)
})

// A checkpoint writes the first page first, and that page contains the number of pages. So a
// primary process that is killed during a checkpoint may leave a file with fewer pages than it
// says.
test("a store whose primary process was killed during a checkpoint is complete", () => {
  const path = join(testDirectory(), "state.db")
  const copy = join(testDirectory(), "state.db")
  const storage = sqliteStorage(path)
  onTestFinished(() => storage.close())
  storage.bootstrap(GENESIS)
  const data = new Uint8Array(50_000).fill(7)
  const append = [{ type: "app" as const, index: 1, term: 1, id: "x", data }]
  storage.commit({ seq: 1, hard: { term: 1, votedFor: "a" }, append })
  copyFileSync(path, copy)
  copyFileSync(`${path}-wal`, `${copy}-wal`)
  tamper(path, "PRAGMA wal_checkpoint(TRUNCATE)")
  const checkpointed = readFileSync(path)
  const bytes = readFileSync(copy)
  checkpointed.copy(bytes, 0, 0, 4096)
  writeFileSync(copy, bytes)

  const [view, again] = [sqliteView(copy).readBlob("view"), sqliteStorage(copy)]

  expect(view).toBe(null)
  expect(again.load()?.entries).toEqual(append)
  again.close()
})

test("a store with an overwritten page is rejected", () => {
  const path = soundStore()
  const bytes = readFileSync(path)
  bytes.fill(0xa5, 4096, 8192)
  writeFileSync(path, bytes)

  expect(storeFailure(path, () => sqliteStorage(path)).code).toBe("STORE_UNUSABLE")
  expect(readFileSync(path)).toEqual(bytes)
})

// SQLite's pages have no checksum, so SQLite itself doesn't notice a flipped bit within a value.
test("a store with a flipped bit in an entry is rejected, and the error names the entry", () => {
  const path = soundStore()
  const bytes = readFileSync(path)
  const at = bytes.indexOf(new Uint8Array(500).fill(2))
  bytes[at + 250] = 3
  writeFileSync(path, bytes)
  const storage = sqliteStorage(path)

  const error = storeFailure(path, () => storage.load())

  expect(error.code).toBe("STORE_UNUSABLE")
  expect(error.message).toContain("entry 2")
  storage.close()
})

test.each([
  ["a hole in the log", "DELETE FROM log WHERE position = 2"],
  ["a log that does not follow its snapshot", "DELETE FROM log WHERE position = 1"],
  ["no vote", "DELETE FROM hard"],
  ["no snapshot", "DELETE FROM snapshot"],
  ["another vote", "UPDATE hard SET voted_for = 'b'"],
  ["an entry of an unknown type", "UPDATE log SET type = 'x' WHERE position = 2"],
  ["an entry without its payload", "UPDATE log SET data = NULL WHERE position = 2"],
  ["an unreadable configuration", "UPDATE snapshot SET config = '{'"],
  [
    "a configuration of another shape",
    `UPDATE snapshot SET config = '{"voters":[1],"learners":[]}'`,
  ],
  ["a term beyond every number", "UPDATE hard SET term = 9223372036854775807"],
  ["no log at all", "DROP TABLE log"],
])("a store with %s is rejected", (_, sql) => {
  const path = soundStore()
  tamper(path, sql)
  const storage = sqliteStorage(path)

  expect(storeFailure(path, () => storage.load()).code).toBe("STORE_UNUSABLE")
  expect(storeFailure(path, () => storage.readBlob("view")).code).toBe("STORE_UNUSABLE")
  storage.close()
})

test("a store without its fence is rejected", () => {
  const path = soundStore()
  tamper(path, "DELETE FROM fence")

  expect(storeFailure(path, () => sqliteStorage(path)).code).toBe("STORE_UNUSABLE")
})

describe("a store on a full disk", () => {
  const format = {
    noun: "test store",
    applicationId: 0x74657374,
    versions: { oldest: 1, newest: 1 },
    timeoutMs: 0,
    schema: "CREATE TABLE t (n INTEGER PRIMARY KEY, data BLOB) STRICT",
    steps: [],
  }

  test("a full disk fails each write until there is room, and keeps what was acknowledged", () => {
    const path = join(testDirectory(), "state.db")
    const file = openStoreFile(path, format)
    const insert = (n: number): void =>
      file.transaction((db) => {
        db.prepare("INSERT INTO t VALUES (?, ?)").run(n, new Uint8Array(3000))
      })
    file.read((db) => db.prepare("PRAGMA max_page_count = 20").all())
    const reported: unknown[] = []
    file.onFailure((failure) => reported.push(failure))

    let acknowledged = 0
    const error = storeFailure(path, () => {
      for (;;) {
        insert(acknowledged + 1)
        acknowledged += 1
      }
    })

    expect(error.code).toBe("STORE_FULL")
    expect(error.message).toContain("the disk is full")
    expect(reported).toEqual([error])
    expect(storeFailure(path, () => insert(99)).code).toBe("STORE_FULL")
    file.read((db) => db.prepare("PRAGMA max_page_count = 40").all())
    insert((acknowledged += 1))
    file.close()
    const again = openStoreFile(path, format)
    const kept = again.read((db) => db.prepare("SELECT n FROM t").all().length)
    expect(acknowledged).toBeGreaterThan(5)
    expect(kept).toBe(acknowledged)
    again.close()
  })

  test("a write whose commit fails at the end is not acknowledged", () => {
    const path = join(testDirectory(), "state.db")
    const deferred = `CREATE TABLE u (n INTEGER REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED) STRICT`
    const file = openStoreFile(path, { ...format, schema: `${format.schema}; ${deferred}` })

    const error = storeFailure(path, () =>
      file.transaction((db) => db.prepare("INSERT INTO u VALUES (7)").run()),
    )

    expect(error.code).toBe("STORE_UNUSABLE")
    file.close()
    const again = openStoreFile(path, format)
    expect(again.read((db) => db.prepare("SELECT n FROM u").all())).toEqual([])
    again.close()
  })

  test("a store that is busy fails the write, and works again later", () => {
    const path = join(testDirectory(), "state.db")
    const [file, other] = [openStoreFile(path, format), openStoreFile(path, format)]
    const insert = (db: Statements) => db.prepare("INSERT INTO t VALUES (1, NULL)").run()

    other.transaction(() => {
      expect(storeFailure(path, () => file.transaction(insert)).code).toBe("STORE_UNUSABLE")
    })

    file.transaction(insert)
    file.close()
    other.close()
  })
})
