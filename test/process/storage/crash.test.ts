// The stores with real processes. Acknowledged writes survive `kill -9`, and failed writes are
// reported.

import { mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { afterEach, beforeEach, expect, test } from "vitest"
import { genesis } from "../../../src/core/raft/durability.ts"
import { openStoreFile, type StoreFormat } from "../../../src/io/storage/sqlite-file.ts"
import { sqliteJournal } from "../../../src/io/storage/sqlite-journal.ts"
import { sqliteStorage, sqliteView } from "../../../src/io/storage/sqlite.ts"
import { type Child, child, moduleUrl } from "../children.ts"
import { removeFolder } from "../../helpers/folders.ts"

let directory: string
let path: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorate-store-"))
  path = join(directory, "state.db")
})
afterEach(() => removeFolder(directory))

/**
 * A primary process that appends one entry after another and prints each one's index once it is
 * durable. It also compacts its log, unless the size of its files is limited. The limit is in units
 * of 512 bytes.
 */
function writingPrimary(fileBlocks?: number): Child {
  return child(
    `
    import { writeSync } from "node:fs"
    import { genesis } from ${moduleUrl("src/core/raft/durability.ts")}
    import { sqliteStorage } from ${moduleUrl("src/io/storage/sqlite.ts")}
    const storage = sqliteStorage(${JSON.stringify(path)})
    const config = { voters: ["a"], learners: [] }
    if (storage.load() === null) storage.bootstrap(genesis(config, new Uint8Array(0)))
    const { snapshot, entries } = storage.load()
    let index = snapshot.index + entries.length
    const fail = (work) => { try { work(); return "none" } catch (error) { return error.code } }
    for (;;) {
      index += 1
      const append = [{ type: "app", index, term: 1, id: "p" + index, data: new Uint8Array(3000) }]
      try {
        storage.commit({ seq: index, hard: { term: 1, votedFor: "a" }, append })
      } catch (error) {
        const after = [fail(() => storage.load()), fail(() => storage.commit({ seq: 1 }))]
        writeSync(1, ["failed", error.code, ...after].join(" ") + "\\n")
        break
      }
      writeSync(1, index + "\\n")
      if (${fileBlocks === undefined} && index % 7 === 0) {
        const value = { index: index - 2, term: 1, config, data: new Uint8Array(0) }
        storage.commit({ seq: index, snapshot: { value, keepTail: true } })
        storage.writeBlob("view", Uint8Array.of(index % 256))
      }
    }`,
    fileBlocks === undefined ? undefined : `-f ${fileBlocks}`,
  )
}

/** Returns the index of the last entry on the disk, which must be readable. */
function lastIndex(): number {
  const storage = sqliteStorage(path)
  const state = storage.load()
  storage.close()
  return state === null ? 0 : state.snapshot.index + state.entries.length
}

test(
  "after kill -9 a store has every acknowledged write, and at most one more",
  { tags: "long" },
  async () => {
    for (let round = 0; round < 5; round += 1) {
      const host = writingPrimary()
      const first = await host.line()
      await sleep(20 * round)
      host.process.kill("SIGKILL")
      const acknowledged = Number((await host.rest()).at(-1) ?? first)

      const found = lastIndex()

      expect(found).toBeGreaterThanOrEqual(acknowledged)
      expect(found).toBeLessThanOrEqual(acknowledged + 1)
    }
  },
)

// Without the kill, the second step would run for seconds.
test(
  "a store whose primary process is killed during an upgrade of its format is upgraded completely or not at all",
  { tags: "long" },
  async () => {
    const format = (steps: readonly string[]): StoreFormat => ({
      noun: "test store",
      applicationId: 0x74657374,
      versions: { oldest: 1, newest: 1 },
      timeoutMs: 1_000,
      schema: "CREATE TABLE t (n INTEGER PRIMARY KEY) STRICT",
      steps,
    })
    const fill = (rows: number): string => `INSERT INTO t (n)
    WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < ${rows}) SELECT n FROM c`
    const add = "ALTER TABLE t ADD COLUMN more TEXT"
    openStoreFile(path, format([])).close()
    for (let round = 0; round < 4; round += 1) {
      const host = child(`
      import { openStoreFile } from ${moduleUrl("src/io/storage/sqlite-file.ts")}
      console.log("begins")
      openStoreFile(${JSON.stringify(path)}, ${JSON.stringify(format([add, fill(100_000_000)]))})
    `)
      await host.line()
      await sleep(50 + 150 * round)
      await host.kill()

      const before = openStoreFile(path, format([]))
      expect(before.read((db) => db.prepare("SELECT * FROM t").all())).toEqual([])
      before.close()
    }

    const file = openStoreFile(path, format([add, fill(2)]))
    const rows = file.read((db) => db.prepare("SELECT more FROM t").all())
    file.close()
    expect(rows).toHaveLength(2)
  },
)

test("the newest blob of a killed primary process can be read before another process becomes host", async () => {
  const host = writingPrimary()
  for (let n = 0; n < 8; n += 1) await host.line()
  await host.kill()

  const seen = sqliteView(path).readBlob("view")

  const storage = sqliteStorage(path)
  expect(seen).not.toBe(null)
  expect(storage.readBlob("view")).toEqual(seen)
  storage.close()
})

test("a reader of the store is not disturbed by another process that keeps writing", async () => {
  const host = writingPrimary()
  for (let n = 0; n < 8; n += 1) await host.line()
  const view = sqliteView(path)

  const seen = Array.from({ length: 200 }, () => view.readBlob("view"))

  expect(seen).not.toContain(null)
  await host.kill()
})

// A real write error during COMMIT. The kernel refuses to let the WAL grow (EFBIG), as it does on a
// full or failing disk.
test("a write that the kernel rejects is reported, stops the storage, and loses nothing", async () => {
  const host = writingPrimary(200)

  const lines = await host.rest()

  expect(lines.at(-1)).toBe("failed STORE_UNUSABLE STORE_UNUSABLE STORE_UNUSABLE")
  const acknowledged = Number(lines.at(-2))
  expect(acknowledged).toBeGreaterThan(0)
  expect(lastIndex()).toBe(acknowledged)
})

test("of several refresh workers that claim one attempt at once exactly one may send it", async () => {
  const file = JSON.stringify(join(directory, "courier.db"))
  const workers = Array.from({ length: 5 }, () =>
    child(`
      import { sqliteJournal } from ${moduleUrl("src/io/storage/sqlite-journal.ts")}
      const journal = sqliteJournal(${file})
      console.log(journal.claim({ epoch: 1, generation: 1, parent: "p", lock: 1, attempt: 1 }))
    `),
  )

  const claims = await Promise.all(workers.map((worker) => worker.line()))

  expect(claims.filter((claimed) => claimed === "true")).toHaveLength(1)
  expect(claims.filter((claimed) => claimed === "false")).toHaveLength(4)
  const journal = sqliteJournal(join(directory, "courier.db"))
  expect(journal.read({ epoch: 1, generation: 1, parent: "p", lock: 1, attempt: 1 })).toEqual({
    type: "sending",
  })
  journal.close()
})

// A process that closes the store moves everything into the main file. Meanwhile no other process
// can open it.
test("opening a store waits while another process closes it", async () => {
  const storage = sqliteStorage(path)
  storage.bootstrap(genesis({ voters: ["a"], learners: [] }, new Uint8Array(0)))
  storage.close()
  const closing = child(`
    import { writeSync } from "node:fs"
    import { DatabaseSync } from "node:sqlite"
    const db = new DatabaseSync(${JSON.stringify(path)})
    db.exec("PRAGMA locking_mode = EXCLUSIVE; CREATE TABLE more (it); INSERT INTO more VALUES (zeroblob(50000))")
    writeSync(1, "closing\\n")
    setTimeout(() => db.close(), 200)
  `)
  expect(await closing.line()).toBe("closing")
  const bytes = readFileSync(path)
  // The first page is written first.
  bytes.writeUInt32BE(bytes.length / 4_096 + 1, 28)
  writeFileSync(path, bytes)

  const view = sqliteView(path).readBlob("view")

  expect(view).toBe(null)
})
