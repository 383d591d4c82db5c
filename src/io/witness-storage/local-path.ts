/** Judges a git repository that is named by a path. Two copies of it would be two voters. */

import { isAbsolute } from "node:path"
import { fileURLToPath } from "node:url"

import { tryOrNull } from "../../core/base/errors.ts"
import { StorageError, type StorageWarning } from "../../core/ports/witness-storage.ts"
import { sharedFolder } from "../machine/shared-folder.ts"

export function isLocalPath(url: string): boolean {
  return isAbsolute(url) || url.startsWith("file://")
}

export function pathWarning(url: string): StorageWarning | undefined {
  if (!isLocalPath(url)) return undefined
  return syncedFolderName(url) === null ? "local_path" : "synced_folder"
}

/** Each copy would pass the check of compare-and-swap. @throws StorageError `synced_folder`. */
export function throwIfSynced(url: string): void {
  const name = isLocalPath(url) ? syncedFolderName(url) : null
  if (name !== null) throw new StorageError("synced_folder", name)
}

function syncedFolderName(url: string): string | null {
  const folder = sharedFolder(tryOrNull(() => fileURLToPath(url)) ?? url)
  return folder?.type === "synced" ? folder.name : null
}
