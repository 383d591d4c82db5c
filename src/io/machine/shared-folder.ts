/**
 * Tells whether a directory is also on other machines, because it is on a network drive or in a
 * folder that a program copies to them. If two machines hosted the same profile, each with its own
 * lock, they would use one refresh token twice.
 */

import { readdirSync, readFileSync, realpathSync, statfsSync } from "node:fs"
import { dirname, isAbsolute, relative, sep } from "node:path"

import { tryOrNull } from "../../core/base/errors.ts"
import {
  isNetworkMount,
  linuxMounts,
  macMounts,
  type Mount,
  mountType,
  networkFileSystem,
} from "./file-system.ts"
import { homeDirectory } from "./home.ts"
import { runTool } from "./system-tool.ts"

export interface SharedFolder {
  /**
   * Locks don't work on a network drive. In a synced folder each machine has its own copy of a
   * lock.
   */
  readonly type: "network" | "synced"
  /** A name for users, such as "NFS" or "OneDrive". */
  readonly name: string
}

/** Returns null if the directory `path` is only on this machine, as far as the system says. */
export function sharedFolder(path: string): SharedFolder | null {
  // On Windows the system's own name for the path shows the server behind a drive's letter.
  const real = tryOrNull(() => realpathSync.native(path)) ?? path
  const drive = networkDrive(real)
  if (drive !== null) return { type: "network", name: drive }
  const folder = syncedFolders().find(({ at }) => isInside(real, at))
  const name = folder?.name ?? markedFolder(real)
  return name === null ? null : { type: "synced", name }
}

/** Files that these programs put into each folder that they copy. */
const MARKS: readonly (readonly [mark: RegExp, name: string])[] = [
  [/^\.stfolder$/, "a Syncthing folder"],
  [/^\._?sync_[0-9a-f]+\.db$/, "a Nextcloud or ownCloud folder"],
]

/**
 * Returns the program that copies this folder or one above it, or null if none has left its mark.
 */
function markedFolder(path: string): string | null {
  const names = tryOrNull(() => readdirSync(path)) ?? []
  const found = MARKS.find(([mark]) => names.some((name) => mark.test(name)))
  if (found !== undefined) return found[1]
  const parent = dirname(path)
  return parent === path ? null : markedFolder(parent)
}

/** Returns the type of the file system, such as `ext4`, or null if the system doesn't say. */
export function fileSystemType(path: string): string | null {
  return process.platform === "win32" ? null : mountType(path, tryOrNull(mounts) ?? [])
}

function mounts(): readonly Mount[] {
  return process.platform === "linux"
    ? linuxMounts(readFileSync("/proc/mounts", "utf8"))
    : macMounts(runTool("/sbin/mount", []))
}

function networkDrive(real: string): string | null {
  if (process.platform === "win32") return real.startsWith("\\\\") ? "a network drive" : null
  if (process.platform === "linux") {
    const byNumber = networkFileSystem(tryOrNull(() => statfsSync(real).type) ?? 0)
    if (byNumber !== null) return byNumber
  }
  const type = fileSystemType(real)
  return type !== null && isNetworkMount(type) ? type : null
}

interface SyncedFolder {
  readonly at: string
  readonly name: string
}

function syncedFolders(): readonly SyncedFolder[] {
  if (process.platform === "win32") {
    const { APPDATA, LOCALAPPDATA } = process.env
    return [
      ...dropbox([`${APPDATA}\\Dropbox\\info.json`, `${LOCALAPPDATA}\\Dropbox\\info.json`]),
      ...["OneDrive", "OneDriveConsumer", "OneDriveCommercial"].flatMap((name) => {
        const at = process.env[name]
        return at ? [{ at, name: "OneDrive" }] : []
      }),
    ]
  }
  const home = homeDirectory() ?? "/"
  return [
    ...dropbox([`${home}/.dropbox/info.json`]),
    ...(process.platform === "darwin" ? iCloudFolders(`${home}/Library`) : []),
  ]
}

/**
 * Desktop and Documents stay in their place when iCloud syncs them. iCloud's own folder then has
 * links to them.
 */
function iCloudFolders(library: string): readonly SyncedFolder[] {
  const iCloud = { at: `${library}/Mobile Documents`, name: "iCloud Drive" }
  const linked = ["Desktop", "Documents"].flatMap((folder) => {
    const link = `${iCloud.at}/com~apple~CloudDocs/${folder}`
    const at = tryOrNull(() => realpathSync.native(link))
    return at === null ? [] : [{ ...iCloud, at }]
  })
  return [iCloud, { at: `${library}/CloudStorage`, name: "a cloud service's folder" }, ...linked]
}

/**
 * Dropbox has a file for other programs that says where its folders are:
 * `{ "personal": { "path": ... }, "business": ... }`.
 */
function dropbox(files: readonly string[]): readonly SyncedFolder[] {
  return files.flatMap((file) => {
    const accounts = tryOrNull(() => JSON.parse(readFileSync(file, "utf8")) as unknown) ?? {}
    return Object.values(accounts).flatMap((account: unknown) => {
      const at: unknown = (account as { readonly path?: unknown } | null)?.path
      return typeof at === "string" && at !== "" ? [{ at, name: "Dropbox" }] : []
    })
  })
}

/**
 * True if `path` is `folder` or inside it. Windows and macOS don't distinguish capitals and small
 * letters in paths.
 */
export function isInside(path: string, folder: string): boolean {
  const isMac = process.platform === "darwin"
  const between = isMac
    ? relative(folder.toLowerCase(), path.toLowerCase())
    : relative(folder, path)
  return between !== ".." && !between.startsWith(`..${sep}`) && !isAbsolute(between)
}
