/** For things that take long to build, and that several test files need. */

import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

const BUILD_MS = 600_000

/**
 * Calls `build` once per run, in whichever worker asks first; the others wait. Tests must not
 * change the result. It is removed with the run's temporary files (`test/setup/global.ts`).
 * @returns the directory that `build` has filled.
 */
export function builtOnce(name: string, build: (directory: string) => void): string {
  const directory = join(tmpdir(), `built-${name}`)
  // The system releases this lock even if the worker is killed.
  const lock = new DatabaseSync(`${directory}.lock`, { timeout: BUILD_MS })
  try {
    lock.exec("BEGIN EXCLUSIVE")
    if (!existsSync(`${directory}.done`)) {
      // An earlier build may have failed half-way.
      rmSync(directory, { recursive: true, force: true })
      mkdirSync(directory)
      build(directory)
      writeFileSync(`${directory}.done`, "")
    }
    return directory
  } finally {
    lock.close()
  }
}
