/**
 * Locks a file, without native code. The system releases the lock when the last process that holds
 * it ends, even if that process is killed. A lock never expires.
 *
 * - On Linux every process takes the lock of `socket-lock.ts`. Where the `flock` command exists, it
 *   also locks the open file, which excludes processes that may not use sockets.
 * - macOS, BSD and Windows can open a file exclusively.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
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

import { tryOrNull, errorCodeOrNull, quote, storeError } from "../../../../src/core/base/errors.ts"
import { lockBySocket } from "./socket-lock.ts"
import { withoutInheritedDescriptors } from "../../../../src/io/machine/inherited-descriptors.ts"

/**
 * The flag that opens a file exclusively: libuv's own on Windows, and `O_EXLOCK` on macOS and the
 * BSDs. Node has no name for either.
 */
const EXCLUSIVE = process.platform === "win32" ? 0x1000_0000 : 0x20
/** The errors if another process has opened the file exclusively. */
const TAKEN: ReadonlySet<unknown> = new Set(["EAGAIN", "EBUSY", "EWOULDBLOCK"])
const TRANSIENT: ReadonlySet<unknown> = new Set(["EAGAIN", "EMFILE", "ENFILE", "ENOMEM"])
const RETRY_MS = 25
const RETRY_MS_MAX = 200
/** How often `flock` is started if signals keep ending it. */
const FLOCK_TRIES = 20
/** Windows has no `O_NOFOLLOW` and `O_NONBLOCK`. They are undefined there, which counts as 0. */
const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR } = constants

export interface FileLock {
  readonly descriptor: number
  /** A process that inherits this descriptor and `descriptor` keeps the lock. */
  readonly socket?: number | undefined
  /** Why the lock excludes no other process on this system. The file is open all the same. */
  readonly problem?: string | undefined
  readonly release: () => void
}

/** True if another attempt may succeed, so the error is no reason to go on without a lock. */
export function isTransient(error: unknown): boolean {
  return TRANSIENT.has(errorCodeOrNull(error))
}

/**
 * Waits until no other process has the lock. Creates the file if it is missing, so that only its
 * owner can open it.
 *
 * @param owner a file of the user. If this process runs as root, the new file gets the same owner.
 * @throws QuorateError `STORE_UNUSABLE` if the file is another user's; the system's error; any
 *   error if the signal is aborted.
 */
export async function lockFile(
  path: string,
  owner: string,
  signal: AbortSignal,
): Promise<FileLock> {
  for (;;) {
    const taken = await lock(path, O_RDWR | O_CREAT | O_NOFOLLOW, signal)
    try {
      const [held, named] = [fstatSync(taken.descriptor), statSync(path, { throwIfNoEntry: false })]
      // Another program may have removed the file in the meantime. Then lock again, because the
      // next process would lock a new file.
      if (held.ino === named?.ino) {
        closeToOthers(
          path,
          taken.descriptor,
          held,
          statSync(owner, { throwIfNoEntry: false }) ?? held,
        )
        return taken
      }
    } catch (error) {
      taken.release()
      throw error
    }
    taken.release()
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
    throw storeError("STORE_UNUSABLE", `${quote(path, 256)} belongs to another user`, "remove it")
  if ((held.mode & 0o077) !== 0) fchmodSync(descriptor, 0o600)
}

/**
 * Locks the tool's file itself if it has several names (hard links). Each name has its own journal,
 * so locking only the journals would not keep the processes apart.
 *
 * @returns null if the file has only one name, and always on Windows, where other programs couldn't
 *   read a locked file.
 */
export async function lockSharedFile(path: string, signal: AbortSignal): Promise<FileLock | null> {
  const names = statSync(path, { throwIfNoEntry: false })?.nlink ?? 1
  return names === 1 || process.platform === "win32" ? null : lockReadOnly(path, signal)
}

/** Locks a file that exists. This also works where the file can't be written. */
export function lockReadOnly(path: string, signal: AbortSignal): Promise<FileLock> {
  return lock(path, O_RDONLY, signal)
}

function lock(path: string, flags: number, signal: AbortSignal): Promise<FileLock> {
  const isLinux = process.platform === "linux" || process.platform === "android"
  return isLinux ? lockOnLinux(path, flags, signal) : openExclusively(path, flags, signal)
}

async function lockOnLinux(path: string, flags: number, signal: AbortSignal): Promise<FileLock> {
  const descriptor = openSync(path, flags, 0o600)
  const problems: string[] = []
  const without =
    (what: string) =>
    (error: unknown): undefined => {
      if (signal.aborted || isTransient(error)) throw error
      problems.push(`${what} (${errorCodeOrNull(error) ?? (error as Error).message})`)
    }
  try {
    await flock(descriptor, signal).catch(without("the command `flock` is missing or failed"))
    const socket = await lockBySocket(path, signal).catch(without("Unix sockets don't work"))
    const release = (): void => {
      socket?.release()
      closeSync(descriptor)
    }
    const problem = problems.length === 2 ? problems.join(", and ") : undefined
    return { descriptor, socket: socket?.descriptor, problem, release }
  } catch (error) {
    closeSync(descriptor)
    throw error
  }
}

/** The lock belongs to the open file, so it stays when the command has ended. */
async function flock(descriptor: number, signal: AbortSignal): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    signal.throwIfAborted()
    const command = spawn("flock", ["3"], {
      // Ctrl-C reaches all processes of a terminal's group, also if the application handles it.
      detached: true,
      stdio: withoutInheritedDescriptors(["ignore", "ignore", "ignore", descriptor]),
      signal,
      killSignal: "SIGKILL",
    })
    const [code, killedBy] = (await once(command, "exit")) as [number | null, string | null]
    if (code === 0) return
    if (code !== null || tries === FLOCK_TRIES) throw new Error(`exit ${code ?? killedBy}`)
  }
}

async function openExclusively(
  path: string,
  flags: number,
  signal: AbortSignal,
): Promise<FileLock> {
  const open = (): number => openSync(path, flags | EXCLUSIVE | O_NONBLOCK, 0o600)
  for (let waitMs = RETRY_MS; ; waitMs = Math.min(2 * waitMs, RETRY_MS_MAX)) {
    signal.throwIfAborted()
    try {
      const descriptor = open()
      // Bun on Windows drops the flag. Then a second open succeeds.
      const second = tryOrNull(open)
      if (second !== null) closeSync(second)
      const problem = second === null ? undefined : "this runtime cannot open a file exclusively"
      return { descriptor, problem, release: () => closeSync(descriptor) }
    } catch (error) {
      if (!TAKEN.has(errorCodeOrNull(error))) throw error
    }
    await pause(waitMs)
  }
}
