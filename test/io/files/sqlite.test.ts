import { truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { DatabaseSync, sqliteCode } from "../../../src/io/files/sqlite.ts"
import { testDirectory } from "../storage/directory.ts"

function open(path: string): DatabaseSync {
  const db = new DatabaseSync(path)
  onTestFinished(() => db.close())
  return db
}

function errorOf(fault: (path: string) => void): { errcode?: number } {
  try {
    fault(join(testDirectory(), "test.db"))
  } catch (error) {
    return error as { errcode?: number }
  }
  throw new Error("SQLite reported no error")
}

const FAULTS: Record<string, (path: string) => void> = {
  "a locked file": (path) => {
    open(path).exec("BEGIN EXCLUSIVE")
    open(path).exec("BEGIN EXCLUSIVE")
  },
  "a read-only file": (path) => open(path).exec("PRAGMA query_only = ON; CREATE TABLE t(x)"),
  "a full file": (path) => open(path).exec("PRAGMA max_page_count = 1; CREATE TABLE t(x)"),
  "a truncated file": (path) => {
    open(path).exec("CREATE TABLE t(x)")
    truncateSync(path, 200)
    open(path).exec("SELECT * FROM t")
  },
  "a text file": (path) => {
    writeFileSync(path, "text ".repeat(100))
    open(path).exec("BEGIN EXCLUSIVE")
  },
  "a missing folder": (path) => open(join(path, "below")),
  "a missing table": (path) => open(path).exec("SELECT * FROM t"),
}

test.each(Object.entries(FAULTS))(
  "the error for %s has the same code without `errcode`, as on Deno",
  (_name, fault) => {
    const error = errorOf(fault)
    const { errcode } = error
    delete error.errcode

    expect(sqliteCode(error)).toBe(errcode)
  },
)

test("another error with one of SQLite's texts has no code", () => {
  expect(sqliteCode(new Error("database is locked"))).toBeNull()
})
