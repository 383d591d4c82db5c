/** Temporary directories for tests. */

import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { onTestFinished } from "vitest"

import { removeFolder } from "../../helpers/folders.ts"

/** Creates a directory that is removed at the end of the current test. */
export function testDirectory(): string {
  const path = makeDirectory()
  onTestFinished(() => removeFolder(path))
  return path
}

/** Creates a directory that the caller must remove. */
export function makeDirectory(): string {
  return mkdtempSync(join(tmpdir(), "quorate-test-"))
}
