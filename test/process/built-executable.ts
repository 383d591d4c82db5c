/**
 * For tests of the `quorate` executable: the one that `QUORATE_EXECUTABLE` names, or one that is
 * built for them.
 */

import { execFileSync } from "node:child_process"
import { join, resolve } from "node:path"

import { builtOnce } from "../helpers/built-once.ts"

const ROOT = join(import.meta.dirname, "../..")

/** If the executable must be built, this takes a minute. @returns its path. */
export function builtExecutable(): string {
  const named = process.env["QUORATE_EXECUTABLE"]
  if (named !== undefined) return resolve(named)
  const out = builtOnce("executable", (empty) => {
    const build = ["scripts/executable.ts", "--only-file", "--out", empty]
    execFileSync(process.execPath, build, { cwd: ROOT, stdio: "pipe" })
  })
  return join(out, "quorate")
}
