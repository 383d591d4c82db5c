/**
 * Makes a directory for a server that refuses to run as root. If the tests run as root, it belongs
 * to the user `nobody`.
 */

import { execFileSync } from "node:child_process"
import { chmodSync, chownSync, mkdtempSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"

export interface OwnDirectory {
  readonly path: string
  /** The directory's owner, for `spawn`. */
  readonly user: { readonly uid: number; readonly gid: number } | undefined
  readonly remove: () => void
}

export function ownDirectory(name: string, parent: string = tmpdir()): OwnDirectory {
  const path = mkdtempSync(join(parent, `quorate-${name}-`))
  const remove = (): void => rmSync(path, { recursive: true, force: true })
  if (process.getuid?.() !== 0) return { path, user: undefined, remove }
  const [uid = 0, gid = 0] = ["-u", "-g"].map((flag) =>
    Number(execFileSync("id", [flag, "nobody"], { encoding: "utf8" })),
  )
  chownSync(path, uid, gid)
  // Only their owner may use the folders above it. Let other users pass through them.
  for (let folder = parent; folder !== dirname(folder); folder = dirname(folder)) {
    const isOwn = [tmpdir(), parent].includes(folder) || basename(folder).startsWith("quorate-")
    if (isOwn) chmodSync(folder, statSync(folder).mode | 0o011)
  }
  return { path, user: { uid, gid }, remove }
}
