import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { sqliteJournal } from "../../../src/io/storage/sqlite-journal.ts"
import { makeDirectory } from "./directory.ts"

test("the note of an intended lock is synced, so that it survives a power failure", () => {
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

  journal.intend("parent", "run.1")

  expect(sync).toHaveBeenCalledOnce()
})
