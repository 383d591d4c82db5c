/**
 * Gives the service its own copy of a Node that belongs to a version manager. Those delete a
 * version together with the packages that were installed into it. No other Node is a safe
 * substitute: a manager's default version may be too old, and so may whatever is first in `PATH`.
 */

import { spawnSync } from "node:child_process"
import {
  chmodSync,
  constants,
  copyFileSync,
  cpSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  statSync,
} from "node:fs"
import { basename, join, relative, sep } from "node:path"

import { tryOrNull } from "#base/errors"
import { removeFile, removeTree } from "#files/remove"

/** The folder of one version, as nvm, nvm-windows, nodenv, asdf, mise, Volta and fnm name it. */
const MANAGED_VERSION =
  /^.*[\\/](?:versions[\\/]node|\.?nvm|versions|installs[\\/]node(?:js)?|image[\\/]node|node-versions)[\\/]v?\d+\.\d+\.\d+(?=[\\/])/i
const PACKAGE = /^.*[\\/]node_modules[\\/]quorate(?=[\\/])/
const TRIAL_MS = 20_000

/**
 * Copies Node into `folder`, and quorate too if it was installed into that version of Node.
 *
 * @param command Node, its flags and the script.
 * @returns the command that runs the copy. Null if no version manager owns this Node, or if the
 *   copy doesn't work, for example on a full disk.
 */
export function makePrivateNodeCopy(
  command: readonly string[],
  folder: string,
): readonly string[] | null {
  const [executable = "", ...flags] = command
  const script = flags.pop()
  if (script === undefined) return null
  return tryOrNull(() => {
    const [node, entry] = [realpathSync(executable), realpathSync(script)]
    const [version] = MANAGED_VERSION.exec(node) ?? []
    if (version === undefined) return null
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    // Fails if the folder belongs to another user, who could replace what is in it.
    chmodSync(folder, 0o700)
    const nodeCopy = copyNode(node, join(folder, `node-${basename(version)}`))
    const entryCopy = entry.startsWith(version + sep) ? copyPackage(entry, folder) : entry
    return runs(nodeCopy, entryCopy) ? [nodeCopy, ...flags, entryCopy] : null
  })
}

/**
 * Deletes the copies that `command` doesn't use. Windows can't delete a program that is still
 * running, so that one stays until the next call.
 */
export function removeUnusedCopies(command: readonly string[], folder: string): void {
  const isUsed = (path: string): boolean => command.some((word) => word.startsWith(path + sep))
  const copies = tryOrNull(() => readdirSync(folder))?.map((name) => join(folder, name)) ?? []
  for (const path of [...copies, folder]) {
    if (!isUsed(path)) tryOrNull(() => removeTree(path))
  }
}

/** The path only depends on the version, because firewalls remember their rules by path. */
function copyNode(node: string, folder: string): string {
  const copy = join(folder, basename(node))
  if (runs(copy)) return copy
  mkdirSync(folder, { recursive: true })
  removeFile(copy)
  // A hard link takes no space. But any user who may write to the original could change it, and
  // on Windows (where there is no user ID) it would lock the original while the service runs.
  const { mode, uid } = statSync(node)
  const mayLink = uid === process.getuid?.() && (mode & 0o022) === 0
  if (!mayLink || tryOrNull(() => linkSync(node, copy)) === null)
    copyFileSync(node, copy, constants.COPYFILE_FICLONE)
  return copy
}

/** Returns the path of `entry` in the copy. */
function copyPackage(entry: string, folder: string): string {
  const [root] = PACKAGE.exec(entry) ?? []
  if (root === undefined) return entry
  // A new folder, because the service may still be running from the previous one.
  const copy = mkdtempSync(join(folder, "quorate-"))
  cpSync(root, copy, { recursive: true, dereference: true })
  return join(copy, relative(root, entry))
}

/** A Node that loads libraries from its own folder doesn't run anywhere else. */
function runs(node: string, ...script: readonly string[]): boolean {
  const options = { stdio: "ignore", timeout: TRIAL_MS, windowsHide: true } as const
  return spawnSync(node, [...script, "--version"], options).status === 0
}
