// What sqliteStorage does in addition to its port: the permissions of its files, the erasure of old
// data, and read access for processes that are not the host.

import { copyFileSync, existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { expect, onTestFinished, test, vi } from "vitest"
import { genesis } from "../../../src/core/raft/durability.ts"
import { sqliteJournal } from "../../../src/io/storage/sqlite-journal.ts"
import { sqliteStorage, sqliteView } from "../../../src/io/storage/sqlite.ts"
import { thrownBy } from "../../../cluster/simulate/suites/runner.ts"
import { testDirectory } from "./directory.ts"
import { isPosix } from "../../helpers/portable.ts"

const GENESIS = genesis({ voters: ["a"], learners: [] }, new Uint8Array(0))
const MARK = Buffer.from("an-old-token-that-must-leave-the-disk")

/** Returns the names of the files in `directory` that contain MARK. */
function marked(directory: string): string[] {
  return readdirSync(directory).filter((name) => readFileSync(join(directory, name)).includes(MARK))
}

test.runIf(isPosix)("the store's files can be read by their owner only", () => {
  const directory = testDirectory()
  const storage = sqliteStorage(join(directory, "state.db"))
  storage.bootstrap(GENESIS)

  const modes = readdirSync(directory).map((name) => statSync(join(directory, name)).mode & 0o777)

  expect(modes).toEqual([0o600, 0o600, 0o600])
  storage.close()
})

test("a store does not recreate a profile that was deleted", () => {
  const directory = join(testDirectory(), "removed")

  expect(() => sqliteStorage(join(directory, "state.db"))).toThrow("ENOENT")

  expect(existsSync(directory)).toBe(false)
})

// Design §4.6: compaction removes old refresh tokens from the disk.
test("a compacted entry is erased from the store and its WAL", () => {
  const directory = testDirectory()
  const storage = sqliteStorage(join(directory, "state.db"))
  storage.bootstrap(GENESIS)
  storage.commit({
    seq: 1,
    hard: { term: 1, votedFor: "a" },
    append: [{ type: "app", index: 1, term: 1, id: "x", data: MARK }],
  })
  expect(marked(directory)).not.toEqual([])

  const value = { ...GENESIS.snapshot, index: 1, term: 1 }
  storage.commit({ seq: 2, snapshot: { value, keepTail: true } })

  expect(marked(directory)).toEqual([])
  storage.close()
})

/** Stops Node's timers until the test advances them. */
function holdTimers(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())
}

test("a replaced blob is erased from the store and its WAL a moment later", () => {
  holdTimers()
  const directory = testDirectory()
  const storage = sqliteStorage(join(directory, "state.db"))
  storage.writeBlob("view", MARK)
  expect(marked(directory)).not.toEqual([])

  storage.writeBlob("view", Uint8Array.of(1))
  vi.advanceTimersByTime(1_000)

  expect(marked(directory)).toEqual([])
  storage.close()
})

test("a compaction also erases the blobs that were replaced before it", () => {
  holdTimers()
  const directory = testDirectory()
  const storage = sqliteStorage(join(directory, "state.db"))
  storage.bootstrap(GENESIS)
  storage.commit({
    seq: 1,
    hard: { term: 1, votedFor: "a" },
    append: [{ type: "noop", index: 1, term: 1 }],
  })
  storage.writeBlob("view", MARK)
  storage.writeBlob("view", Uint8Array.of(1))

  storage.commit({
    seq: 2,
    snapshot: { value: { ...GENESIS.snapshot, index: 1, term: 1 }, keepTail: true },
  })

  expect(marked(directory)).toEqual([])
  storage.close()
  expect(vi.getTimerCount()).toBe(0)
})

test("a concurrent reader delays the erasure until the next write", () => {
  const directory = testDirectory()
  const path = join(directory, "state.db")
  const storage = sqliteStorage(path)
  storage.bootstrap(GENESIS)
  storage.commit({
    seq: 1,
    hard: { term: 1, votedFor: "a" },
    append: [{ type: "app", index: 1, term: 1, id: "x", data: MARK }],
  })
  const reader = new DatabaseSync(path, { readOnly: true })
  reader.exec("BEGIN")
  reader.prepare("SELECT * FROM log").all()

  const value = { ...GENESIS.snapshot, index: 1, term: 1 }
  storage.commit({ seq: 2, snapshot: { value, keepTail: true } })
  reader.close()
  storage.commit({ seq: 3, hard: { term: 2, votedFor: "a" } })

  expect(marked(directory)).toEqual([])
  storage.close()
})

test("data that a killed primary process left in the WAL is erased a moment after the next primary process opened the store", () => {
  holdTimers()
  const directory = testDirectory()
  const path = join(directory, "state.db")
  const storage = sqliteStorage(path)
  storage.writeBlob("view", MARK)
  const killed = new DatabaseSync(path)
  killed.exec("PRAGMA wal_autocheckpoint = 0; PRAGMA secure_delete = ON; DELETE FROM blob")
  const found = testDirectory()
  for (const name of ["state.db", "state.db-wal"])
    copyFileSync(join(directory, name), join(found, name))
  killed.close()
  storage.close()

  const next = sqliteStorage(join(found, "state.db"))
  expect(marked(found)).not.toEqual([])
  vi.advanceTimersByTime(1_000)

  expect(marked(found)).toEqual([])
  next.close()
})

test("a settled answer is erased from the refresh worker's journal and its WAL", () => {
  const directory = testDirectory()
  const journal = sqliteJournal(join(directory, "courier.db"))
  const key = { epoch: 1, generation: 1, parent: "p", lock: 1, attempt: 1 }
  journal.claim(key)
  journal.answer(key, MARK)
  expect(marked(directory)).not.toEqual([])

  journal.settle(key)

  expect(marked(directory)).toEqual([])
  journal.close()
})

test("the WAL stays small although nothing is compacted", () => {
  const path = join(testDirectory(), "state.db")
  const storage = sqliteStorage(path)
  storage.bootstrap(GENESIS)

  for (let term = 1; term <= 500; term += 1)
    storage.commit({ seq: term, hard: { term, votedFor: "a" } })

  expect(statSync(`${path}-wal`).size).toBeLessThan(2_000_000)
  storage.close()
})

// The WAL grows like this if a primary process is killed half a second after each start, for a
// whole day.
test("a long WAL from killed primary processes is emptied when the store is opened", () => {
  const path = join(testDirectory(), "state.db")
  sqliteStorage(path).close()
  const killed = new DatabaseSync(path)
  onTestFinished(() => killed.close())
  killed.exec("PRAGMA wal_autocheckpoint = 0")
  const write = killed.prepare("INSERT OR REPLACE INTO blob VALUES ('view', ?)")
  for (let nth = 0; nth < 30; nth += 1) write.run(new Uint8Array(50_000).fill(nth))
  expect(statSync(`${path}-wal`).size).toBeGreaterThan(1_048_576)

  const storage = sqliteStorage(path)

  expect(statSync(`${path}-wal`).size).toBeLessThan(200_000)
  expect(storage.readBlob("view")?.[0]).toBe(29)
  storage.close()
})

test("attempts that never leave do not fill the disk while a server is away", () => {
  const path = join(testDirectory(), "courier.db")
  const journal = sqliteJournal(path)

  for (let lock = 1; lock <= 400; lock += 1)
    journal.void({ epoch: 1, generation: 1, parent: "p".repeat(64), lock, attempt: 1 })

  expect(statSync(`${path}-wal`).size).toBeLessThan(1_200_000)
  journal.close()
})

test("a reader gets the newest blob while the primary process has the store open", () => {
  const path = join(testDirectory(), "state.db")
  const view = sqliteView(path)
  const storage = sqliteStorage(path)
  expect(view.readBlob("view")).toBe(null)

  for (let round = 0; round < 5; round += 1) {
    storage.writeBlob("view", Uint8Array.of(round))
    expect(view.readBlob("view")).toEqual(Uint8Array.of(round))
  }

  storage.close()
  expect(view.readBlob("view")).toEqual(Uint8Array.of(4))
})

test("a reader does not lock the primary process out of the store", () => {
  const path = join(testDirectory(), "state.db")
  const storage = sqliteStorage(path)

  sqliteView(path).readBlob("view")

  expect(thrownBy(() => storage.writeBlob("view", Uint8Array.of(1)))).toBe(null)
  storage.close()
})

test("reading a store that does not exist yields nothing, and creates no file", () => {
  const path = join(testDirectory(), "state.db")

  expect(sqliteView(path).readBlob("view")).toBe(null)
  expect(existsSync(path)).toBe(false)
})

const DAY_MS = 24 * 60 * 60 * 1000

test("the journal forgets settled attempts after a day, and never one that may have sent a token", () => {
  const path = join(testDirectory(), "courier.db")
  const key = (lock: number) => ({ epoch: 1, generation: 1, parent: "p", lock, attempt: 1 })
  const first = sqliteJournal(path, () => 1_000)
  for (const lock of [1, 2, 3]) first.claim(key(lock))
  first.answer(key(2), Uint8Array.of(2))
  first.settle(key(3))
  first.void(key(4))
  first.close()

  const nextDay = sqliteJournal(path, () => 1_000 + DAY_MS)
  expect(nextDay.read(key(4))).toEqual({ type: "void" })
  nextDay.close()
  const later = sqliteJournal(path, () => 1_001 + DAY_MS)

  expect([1, 2, 3, 4].map((lock) => later.read(key(lock)).type)).toEqual([
    "sending",
    "answered",
    "none",
    "none",
  ])
  later.close()
})
