// Runs the test suites of the storage ports with the implementations for SQLite and with those in
// memory.

import { rmSync } from "node:fs"
import { join } from "node:path"

import { describe, expect, test } from "vitest"

import {
  memoryJournal as journalInMemory,
  sqliteJournal,
} from "../../../src/io/storage/sqlite-journal.ts"
import { sqliteStorage } from "../../../src/io/storage/sqlite.ts"
import {
  memoryDisk,
  memoryJournal,
  memoryStorage,
} from "../../../cluster/simulate/world/storage.ts"
import { journalSuite } from "../../../cluster/simulate/suites/journal.ts"
import { storageSuite } from "../../../cluster/simulate/suites/storage.ts"
import { makeDirectory } from "./directory.ts"

/** Opens stores in a fresh directory and closes all of them at the end. */
function inDirectory<T extends { close(): void }>(openAt: (directory: string) => T) {
  const directory = makeDirectory()
  const opened: T[] = []
  return {
    open: () => {
      const store = openAt(directory)
      opened.push(store)
      return store
    },
    destroy: () => {
      for (const store of opened) store.close()
      rmSync(directory, { recursive: true })
    },
  }
}

describe("sqliteStorage", () => {
  storageSuite({ test, expect }, () => inDirectory((path) => sqliteStorage(join(path, "state.db"))))
})

describe("memoryStorage", () => {
  storageSuite({ test, expect }, () => {
    const disk = memoryDisk()
    return { open: () => memoryStorage(disk), destroy: () => {} }
  })
})

describe("sqliteJournal", () => {
  journalSuite({ test, expect }, () =>
    inDirectory((path) => sqliteJournal(join(path, "courier.db"))),
  )
})

describe("the journal of a process without files", () => {
  journalSuite({ test, expect }, () => {
    const journal = journalInMemory()
    return { open: () => journal, destroy: () => journal.close() }
  })
})

test("the journal of a process without files forgets all but the newest settled attempts", () => {
  const journal = journalInMemory()
  const keyOf = (generation: number) => ({ epoch: 1, generation, parent: "p", lock: 1, attempt: 1 })
  for (let generation = 0; generation <= 1_001; generation += 1) {
    journal.claim(keyOf(generation))
    if (generation > 0) journal.settle(keyOf(generation))
  }
  // This request is still on its way.
  expect(journal.read(keyOf(0))).toEqual({ type: "sending" })
  expect(journal.read(keyOf(1))).toEqual({ type: "none" })
  journal.settle(keyOf(0))
  expect(journal.read(keyOf(0))).toEqual({ type: "sending" })
  expect(journal.read(keyOf(1_001))).toEqual({ type: "sending" })
  journal.close()
})

describe("memoryJournal", () => {
  journalSuite({ test, expect }, () => {
    const disk = memoryDisk()
    return { open: () => memoryJournal(disk), destroy: () => {} }
  })
})
