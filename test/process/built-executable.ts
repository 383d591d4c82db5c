/**
 * For tests of the `quorate` executable: the one that `QUORATE_EXECUTABLE` names, or one that is
 * built for them.
 */

import { execFileSync } from "node:child_process"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"

const ROOT = join(import.meta.dirname, "../..")

/** If the executable must be built, this takes a minute. @returns its path. */
export function builtExecutable(): string {
  const named = process.env["QUORATE_EXECUTABLE"]
  if (named !== undefined) return resolve(named)
  // Test files run at the same time, so each one builds in a directory of its own.
  const out = mkdtempSync(join(tmpdir(), "executable-"))
  const build = ["scripts/executable.ts", "--only-file", "--out", out]
  execFileSync(process.execPath, build, { cwd: ROOT, stdio: "pipe" })
  return join(out, "quorate")
}
