/** Decides in which folders the records are, and prepares them. */

import { spawn } from "node:child_process"
import { lstatSync, mkdirSync, writeFileSync } from "node:fs"
import { tmpdir, userInfo } from "node:os"
import { dirname, join, resolve } from "node:path"

import { tryOrNull } from "../../../../src/core/base/errors.ts"
import { homeDirectory } from "../../../../src/io/machine/home.ts"
import { defaultProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { sharedFolder } from "../../../../src/io/machine/shared-folder.ts"
import { withoutInheritedDescriptors } from "../../../../src/io/machine/inherited-descriptors.ts"
import { type RecordFile, recordName } from "./record.ts"

export interface Folder {
  readonly path: string
  /** `named` is the application's `folder`. `fallback` is written only if another one fails. */
  readonly role: "named" | "default" | "fallback"
}

/** Backup programs skip a folder with this file (https://bford.info/cachedir). */
const TAG = "CACHEDIR.TAG"
const TAG_TEXT = "Signature: 8a477f597d28d172789f06886806bc55\n"

/** The folders that this process has checked. */
const prepared = new Set<string>()

/** Returns the folders in the order in which every process locks them. */
export function recordFolders(named?: string): readonly Folder[] {
  const user = process.getuid?.() ?? tryOrNull(() => userInfo().username) ?? "user"
  // `/tmp` is emptied at each boot, and `/var/tmp` is not.
  const temporary = tmpdir() === "/tmp" ? "/var/tmp" : tmpdir()
  const fallback: Folder = { path: join(temporary, `refresh-once-${user}`), role: "fallback" }
  const usual: readonly Folder[] =
    named === undefined
      ? defaultPaths().map((path) => ({ path, role: "default" }))
      : [{ path: resolve(named), role: "named" }]
  return [...usual.filter(({ path }) => path !== fallback.path), fallback]
}

/**
 * Launchers set and remove `XDG_STATE_HOME`, so the first folder does not depend on it. The second
 * one does, and some records exist only there.
 */
function defaultPaths(): readonly string[] {
  const home = ["darwin", "win32"].includes(process.platform) ? null : homeDirectory()
  const states = [
    home && join(home, ".local/state"),
    tryOrNull(() => dirname(defaultProfileDirectory())),
  ]
  return [...new Set(states)].flatMap((state) => (state ? [join(state, "refresh-once")] : []))
}

/** False if the folder is missing, or if another user could have written what is in it. */
export function isTrusted({ path }: Folder): boolean {
  return tryOrNull(() => ownerProblem(path) === null) ?? false
}

function ownerProblem(path: string): string | null {
  const user = process.getuid?.()
  const stats = lstatSync(path)
  if (user === undefined) return null
  if (stats.isSymbolicLink()) return "it is a symbolic link"
  if (stats.uid !== user && user !== 0) return "it belongs to another user"
  return (stats.mode & 0o022) === 0 ? null : "other users can write to it"
}

/** Returns where a token's record may be read. */
export function recordFiles(folders: readonly Folder[], token: string): readonly RecordFile[] {
  const name = recordName(token)
  return folders.filter(isTrusted).map(({ path }) => ({ path: join(path, name) }))
}

/** @throws an error that says why records in this folder cannot protect a login. */
export function prepareFolder({ path, role }: Folder): void {
  mkdirSync(path, { recursive: true, mode: 0o700 })
  const problem = ownerProblem(path)
  if (problem !== null) throw new Error(problem)
  if (prepared.has(path)) return
  // A lock on a network drive, or in a synchronized folder, excludes no other machine.
  const shared = sharedFolder(path)
  if (shared !== null) throw new Error(`it is shared with other machines (${shared.name})`)
  prepared.add(path)
  // The application's folder may hold files that need a backup.
  if (role !== "named") tryOrNull(() => excludeFromBackups(path))
}

/** @throws `EEXIST` if that is done already. */
function excludeFromBackups(path: string): void {
  writeFileSync(join(path, TAG), TAG_TEXT, { flag: "wx", mode: 0o600 })
  if (process.platform !== "darwin") return
  // This takes a second, or longer during a backup.
  const stdio = withoutInheritedDescriptors(["ignore", "ignore", "ignore"])
  spawn("/usr/bin/tmutil", ["addexclusion", path], { detached: true, stdio })
    .on("error", () => {})
    .unref()
}
