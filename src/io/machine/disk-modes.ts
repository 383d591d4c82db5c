/**
 * Recognises disks that have no permissions, such as exFAT, and the drives of Windows in WSL.
 * Everything there is open to every user, and `chmod` has no effect.
 */

import { mkdtempSync, rmdirSync, statSync } from "node:fs"
import { dirname, join } from "node:path"

import { tryOrNull } from "../../core/base/errors.ts"
import { shellWord } from "../../core/base/typed.ts"

/** Tells the user how to close a file or directory that other users can open. */
export function permissionsHint(path: string, mode: "600" | "700"): string {
  return keepsModes(mode === "700" ? path : dirname(path))
    ? `Run: chmod ${mode} ${shellWord(path)}`
    : "This file system has no permissions, so `chmod` has no effect. " +
        "Use another disk (on WSL, one that isn't below /mnt)."
}

/** Makes a directory with mode 0700, and checks whether the disk has kept that mode. */
function keepsModes(directory: string): boolean {
  const probe = tryOrNull(() => mkdtempSync(join(directory, ".quorate-")))
  if (probe === null) return true
  try {
    return (statSync(probe).mode & 0o077) === 0
  } finally {
    rmdirSync(probe)
  }
}
