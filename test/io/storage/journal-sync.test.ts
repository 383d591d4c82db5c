import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { sqliteJournal } from "../../../src/io/storage/sqlite-journal.ts"
import { makeDirectory } from "./directory.ts"

function watchedJournal() {
  const directory = makeDirectory()
  const journal = sqliteJournal(join(directory, "courier.db"))
  const sync = vi.spyOn(fs, "fdatasyncSync")
  syncBuiltinESMExports()
  onTestFinished(() => {
    sync.mockRestore()
    syncBuiltinESMExports()
    journal.close()
    fs.rmSync(directory, { recursive: true })
  })
  return { journal, sync }
}

test("the note of an intended lock is synced, so that it survives a power failure", () => {
  const { journal, sync } = watchedJournal()

  journal.intend("parent", "run.1")

  expect(sync).toHaveBeenCalledOnce()
})

// The log then counts that request. If a power failure took its row, the holder's journal would
// look restored, and the holder would stop resending.
test("a claim that can't be voided is synced, because its writer may have died before that", () => {
  const { journal, sync } = watchedJournal()
  const key = { epoch: 1, generation: 1, parent: "parent", lock: 1, attempt: 1 }
  journal.claim(key)
  sync.mockClear()

  expect(journal.void(key)).toBe(false)

  expect(sync).toHaveBeenCalledOnce()
})
