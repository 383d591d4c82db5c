/**
 * Locks a file for as long as a process has it open. The system ends the lock when the last process
 * that has the file open ends, even if it is killed. No native code is needed:
 * - On Linux the `flock` command locks a descriptor that it inherits. The lock belongs to the open
 *   file, so it stays when the command has ended.
 * - macOS, BSD and Windows can open a file exclusively.
 */

import { spawn } from "node:child_process"
import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  openSync,
  type Stats,
  statSync,
} from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import { codeOf, type QuorateError, quote, storeError } from "../../../src/core/base/errors.ts"

/**
 * The flag that opens a file exclusively: libuv's own on Windows, and `O_EXLOCK` on macOS and the
 * BSDs. Node has no name for either.
 */
const EXCLUSIVE = process.platform === "win32" ? 0x1000_0000 : 0x20
/** The errors if another process has opened the file exclusively. */
const TAKEN: ReadonlySet<unknown> = new Set(["EAGAIN", "EBUSY", "EWOULDBLOCK"])
const LOOK_MS = 25
const LOOK_MS_MAX = 200
/**
 * Windows doesn't have `O_NOFOLLOW` and `O_NONBLOCK`. They are undefined there, which counts as 0.
 */
const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR } = constants
const NEW_FILE = O_RDWR | O_CREAT | O_NOFOLLOW

/**
 * Waits until no other process has the lock. Creates the file if it is missing, so that only its
 * owner can open it.
 *
 * @param owner a file of the user. If this process runs as root, the new file gets the same owner.
 * @returns a descriptor. Closing it ends the lock, unless another process has inherited it.
 * @throws QuorateError `STORE_UNUSABLE` if the file can't be locked; the system's error; any error
 *   if the signal is aborted.
 */
export async function lockFile(path: string, owner: string, signal: AbortSignal): Promise<number> {
  for (;;) {
    const descriptor = await lock(path, NEW_FILE, signal)
    try {
      const [held, named] = [fstatSync(descriptor), statSync(path, { throwIfNoEntry: false })]
      // Another program may have removed the file in the meantime. Then lock again, because the
      // next process would lock a new file.
      if (held.ino === named?.ino) {
        closeToOthers(path, descriptor, held, statSync(owner, { throwIfNoEntry: false }) ?? held)
        return descriptor
      }
    } catch (error) {
      closeSync(descriptor)
      throw error
    }
    closeSync(descriptor)
  }
}

/**
 * Makes sure that only the user can read what is written into the file. In a folder that others may
 * write to, one of them can have made the file before, and would then read the user's new tokens.
 */
function closeToOthers(path: string, descriptor: number, held: Stats, owner: Stats): void {
  const user = process.getuid?.()
  if (user === undefined) return
  if (user === 0 && held.uid === 0 && owner.uid !== 0) fchownSync(descriptor, owner.uid, owner.gid)
  else if (held.uid !== user && held.uid !== owner.uid)
    throw noLock(path, "it belongs to another user", "remove it")
  if ((held.mode & 0o077) !== 0) fchmodSync(descriptor, 0o600)
}

/**
 * Locks the tool's file itself if it has several names (hard links). Each name has its own journal,
 * so locking only the journals would not keep the processes apart.
 *
 * @returns null if the file has only one name, and always on Windows, where other programs couldn't
 *   read a locked file.
 */
export async function lockSharedFile(path: string, signal: AbortSignal): Promise<number | null> {
  const names = statSync(path, { throwIfNoEntry: false })?.nlink ?? 1
  return names === 1 || process.platform === "win32" ? null : lockReadOnly(path, signal)
}

/** Locks a file that exists. This also works where the file can't be written. */
export function lockReadOnly(path: string, signal: AbortSignal): Promise<number> {
  return lock(path, O_RDONLY, signal)
}

function lock(path: string, flags: number, signal: AbortSignal): Promise<number> {
  const isLinux = process.platform === "linux" || process.platform === "android"
  return isLinux ? lockByCommand(path, flags, signal) : openExclusively(path, flags, signal)
}

async function lockByCommand(path: string, flags: number, signal: AbortSignal): Promise<number> {
  const descriptor = openSync(path, flags, 0o600)
  try {
    await flock(path, descriptor, signal)
    return descriptor
  } catch (error) {
    closeSync(descriptor)
    throw error
  }
}

function flock(path: string, descriptor: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    const stdio = ["ignore", "ignore", "ignore", descriptor] as const
    const command = spawn("flock", ["3"], { stdio: [...stdio], signal, killSignal: "SIGKILL" })
    command.once("error", (error) =>
      reject(codeOf(error) === "ENOENT" ? noLock(path, "the command `flock` is missing") : error),
    )
    command.once("exit", (code) => {
      if (code === 0) resolve()
      else reject(noLock(path, `the command \`flock\` failed (${code ?? "killed"})`))
    })
  })
}

async function openExclusively(path: string, flags: number, signal: AbortSignal): Promise<number> {
  for (let waitMs = LOOK_MS; ; waitMs = Math.min(2 * waitMs, LOOK_MS_MAX)) {
    signal.throwIfAborted()
    try {
      return openSync(path, flags | EXCLUSIVE | O_NONBLOCK, 0o600)
    } catch (error) {
      if (!TAKEN.has(codeOf(error))) throw error
    }
    await pause(waitMs)
  }
}

function noLock(
  path: string,
  problem: string,
  hint: string = "install util-linux, or keep the file on a local disk",
): QuorateError {
  const message = `${quote(path, 256)} cannot be locked: ${problem}`
  return storeError("STORE_UNUSABLE", message, hint)
}
