/**
 * Loaded before the command with `--import`, this makes Linux behave like Windows. There are no
 * user IDs, modes or hard links, and a file that SQLite has open can't be removed. A named pipe
 * becomes a socket with the same name in the working directory.
 */

import { mkdirSync, readdirSync, readlinkSync, realpathSync } from "node:fs"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { dirname } from "node:path"

const refuse = (code: string): never => {
  throw Object.assign(new Error(`${code}: refused as by Windows`), { code })
}

/**
 * On Windows, SQLite opens its files without `FILE_SHARE_DELETE`, so they can't be deleted while
 * they are open. Files that Node itself opens can be.
 */
const OF_SQLITE = /\.(?:lock|db(?:-wal|-shm|-journal)?)$/

function isOpen(path: string): boolean {
  const real = realpathSync(path)
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .some((pid) => descriptorsOf(pid).some((one) => leadsTo(one, real)))
}

function descriptorsOf(pid: string): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/fd`).map((fd) => `/proc/${pid}/fd/${fd}`)
  } catch {
    return [] // It has ended.
  }
}

function leadsTo(descriptor: string, path: string): boolean {
  try {
    return readlinkSync(descriptor) === path
  } catch {
    return false
  }
}

const { renameSync, unlinkSync } = fs
const unlessOpen = (path: fs.PathLike): void => {
  if (OF_SQLITE.test(String(path)) && fs.existsSync(path) && isOpen(String(path))) refuse("EBUSY")
}

Object.defineProperty(process, "platform", { value: "win32" })
Object.assign(process, { getuid: undefined })
Object.assign(fs, {
  chmodSync: () => refuse("EPERM"),
  linkSync: () => refuse("EPERM"),
  renameSync: (from: string, to: string) => {
    for (const path of [from, to]) unlessOpen(path)
    renameSync(from, to)
  },
  unlinkSync: (path: string) => {
    unlessOpen(path)
    unlinkSync(path)
  },
})
syncBuiltinESMExports()

const place = dirname(process.env["QUORATE_PROFILE"] ?? ".")
mkdirSync(place, { recursive: true })
process.chdir(place)
