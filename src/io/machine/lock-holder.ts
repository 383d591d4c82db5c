/**
 * Finds the process that holds a lock, as far as the operating system says. Use this only for
 * messages to users.
 */

import { readdirSync, readlinkSync } from "node:fs"

import { tryOrNull } from "../../core/base/errors.ts"
import { runTool } from "./system-tool.ts"

/**
 * Returns the process IDs of this user's other processes that have `path` open. Linux says this in
 * /proc, and macOS with `lsof`. On Windows it is unknown. A process that tries to get the lock also
 * has the file open for a moment.
 */
export function findProcessesWithFileOpen(path: string): readonly number[] {
  const { platform } = process
  const pids = platform === "linux" ? fromProc(path) : platform === "win32" ? [] : fromLsof(path)
  return pids.filter((pid) => pid !== process.pid)
}

function fromProc(path: string): readonly number[] {
  return entriesOf("/proc")
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      const fds = `/proc/${pid}/fd`
      return entriesOf(fds).some((fd) => tryOrNull(() => readlinkSync(`${fds}/${fd}`)) === path)
    })
    .map(Number)
}

/**
 * `lsof` looks at files without opening them. Opening and closing the file here would release this
 * process's own locks. `lsof` fails if no process has the file open.
 */
function fromLsof(path: string): readonly number[] {
  const pids = tryOrNull(() => runTool("/usr/sbin/lsof", ["-t", "--", path]))
  return pids?.split("\n").filter(Boolean).map(Number) ?? []
}

/**
 * Returns nothing if /proc is missing, for processes of other users, and for a process that has
 * just ended.
 */
function entriesOf(directory: string): readonly string[] {
  return tryOrNull(() => readdirSync(directory)) ?? []
}
