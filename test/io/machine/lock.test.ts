// Tests `machineLock` within one process. The tests that need several processes are in
// test/process/machine.

import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { describe, expect, test } from "vitest"

import { machineLock } from "../../../src/io/machine/lock.ts"
import type { MachineLock } from "../../../src/core/ports/machine-lock.ts"
import { machineLockSuite } from "../../../cluster/simulate/suites/machine-lock.ts"
import { thrownBy } from "../../../cluster/simulate/suites/runner.ts"
import { makeDirectory, testDirectory } from "../storage/directory.ts"
import { isPosix } from "../../helpers/portable.ts"

describe("machineLock", () => {
  machineLockSuite({ test, expect }, () => {
    const directory = makeDirectory()
    const opened: MachineLock[] = []
    return {
      open: () => {
        const lock = machineLock(join(directory, "host.lock"))
        opened.push(lock)
        return lock
      },
      destroy: () => {
        for (const lock of opened) lock.close()
        rmSync(directory, { recursive: true })
      },
    }
  })
})

test.runIf(isPosix)("a lock file is closed to others, and does not grow", () => {
  const path = join(testDirectory(), "host.lock")
  for (let round = 0; round < 3; round += 1) {
    const lock = machineLock(path)
    expect(lock.tryAcquire()).toBe(true)
    expect(existsSync(`${path}-journal`)).toBe(false)
    lock.close()
  }

  expect(statSync(path).mode & 0o777).toBe(0o600)
  expect(statSync(path).size).toBe(4096)
})

test("a lock rejects another program's database, and does not change it", () => {
  const path = join(testDirectory(), "host.lock")
  const db = new DatabaseSync(path)
  db.exec("CREATE TABLE note (text)")
  db.close()
  const before = readFileSync(path)
  const lock = machineLock(path)

  expect(thrownBy(() => lock.tryAcquire())).toBe("STORE_UNUSABLE")

  lock.close()
  expect(readFileSync(path)).toEqual(before)
})

test("a lock rejects a file that is no database, and does not change it", () => {
  const path = join(testDirectory(), "host.lock")
  writeFileSync(path, "4711\n".repeat(300))
  const lock = machineLock(path)

  expect(thrownBy(() => lock.tryAcquire())).toBe("STORE_UNUSABLE")

  lock.close()
  expect(readFileSync(path, "utf8")).toBe("4711\n".repeat(300))
})

test("a lock at a path that cannot be opened fails with that path", () => {
  const directory = testDirectory()
  writeFileSync(join(directory, "file"), "")
  mkdirSync(join(directory, "directory"))

  expect(() => machineLock(join(directory, "file", "host.lock"))).toThrow(
    /file[/\\]host\.lock cannot/,
  )
  expect(() => machineLock(join(directory, "directory"))).toThrow(/directory cannot/)
})
