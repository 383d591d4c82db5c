/**
 * Removes the access to a profile's files that an orchestrator such as Kubernetes has given to a
 * group.
 */

import { chmodSync, lstatSync, readdirSync } from "node:fs"
import { join } from "node:path"

/**
 * At each start Kubernetes gives a group access to a volume and all its files (`fsGroup`), and so
 * to the login. The modes are changed by path, without opening the files: closing a file would
 * release this process's locks on it.
 */
export function removeGroupAccess(directory: string): void {
  if (process.getuid === undefined) return
  const close = (path: string): void => {
    // SQLite may have removed one of its files in the meantime.
    const stat = lstatSync(path, { throwIfNoEntry: false })
    if (stat === undefined || stat.isSymbolicLink()) return
    if ((stat.mode & 0o077) !== 0 && stat.uid === process.getuid?.())
      chmodSync(path, stat.isDirectory() ? 0o700 : 0o600)
    if (stat.isDirectory()) for (const name of readdirSync(path)) close(join(path, name))
  }
  close(directory)
}
