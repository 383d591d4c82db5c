/**
 * The profile's socket as a file. Checks whether it may be used, and finds a name for it that is
 * short enough for a socket.
 */

import {
  chmodSync,
  closeSync,
  constants,
  lstatSync,
  mkdtempSync,
  openSync,
  symlinkSync,
} from "node:fs"
import type { Server } from "node:net"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { errorCodeOrNull, QuorateError } from "../../../core/base/errors.ts"
import { removeTree } from "../../files/remove.ts"
import { isWindows } from "../windows/access.ts"

/**
 * The longest path of a Unix socket, in bytes. The limit is 103 on macOS and 107 on Linux, plus a
 * final zero byte.
 */
export const SOCKET_BYTES_MAX = 103
/**
 * Wait this long (ms) before rejecting a socket that is open to other users. A primary process may
 * have just made it, and sets its mode a moment later.
 */
const MODE_MS = 100

/** From the system, from a filter on address families, and from Node's permission model. */
const DENIALS: ReadonlySet<string | null> = new Set([
  "EPERM",
  "EACCES",
  "EAFNOSUPPORT",
  "ERR_ACCESS_DENIED",
])

/** Returns null unless `cause` says that this process isn't permitted to use the socket. */
export function socketDenial(path: string, cause: unknown): QuorateError | null {
  const code = errorCodeOrNull(cause)
  if (!DENIALS.has(code)) return null
  const message = `this process isn't permitted to use the socket ${path} (${code})`
  return new QuorateError("STORE_UNUSABLE", "store", message, {
    cause,
    hint: "Allow that socket in this program's sandbox, or run the program outside it.",
    statusCause: "host_denied",
  })
}

export interface SocketName {
  readonly path: string
  /** The name can't be used after this. */
  release(): void
}

/**
 * Returns a name for the socket that is short enough even if the path is too long, such as that of
 * a sandboxed application's profile on macOS. On Linux the name goes through the directory's
 * descriptor, and elsewhere through a link to the directory.
 */
export function socketName(path: string): SocketName {
  const isPipe = isWindows()
  if (isPipe && !/^\\\\[.?]\\pipe\\./i.test(path)) {
    const message = `${path} isn't a named pipe, and Windows has no socket files`
    throw new QuorateError("CANNOT_LISTEN", "usage", message, {
      hint: String.raw`specify a port, or a pipe: unix:\\.\pipe\NAME`,
    })
  }
  if (isPipe || Buffer.byteLength(path) <= SOCKET_BYTES_MAX) {
    return { path, release: () => {} }
  }
  if (process.platform !== "linux") return linkedName(path)
  const directory = openSync(dirname(path), constants.O_RDONLY | constants.O_DIRECTORY)
  return {
    path: `/proc/self/fd/${directory}/${basename(path)}`,
    release: () => closeSync(directory),
  }
}

function linkedName(path: string): SocketName {
  // Other users can neither enter nor replace what `mkdtemp` makes.
  const place = mkdtempSync(join(tmpdir(), "q-"))
  const link = join(place, "d")
  symlinkSync(dirname(path), link)
  return {
    path: join(link, basename(path)),
    release: () => removeTree(place),
  }
}

/**
 * Listens at `path`, which must be free. The socket's mode keeps other users out. Until the mode is
 * set, a moment later, the mode of the profile's directory or the gateway's secret does that. The
 * umask could close that gap, but it belongs to the whole process. If the application made a
 * directory in another thread at that moment, nobody could enter that directory.
 */
export function listenAt(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject)
    // Without `exclusive` the primary process would listen for a node:cluster worker, and would
    // outlive the lock's holder.
    server.listen({ path, exclusive: true }, () => {
      server.removeListener("error", reject)
      resolve()
    })
    // Node has made the socket when `listen` returns. If it could not do that, another program's
    // file may be there, and its mode must not change.
    if (!server.listening || isWindows()) return
    try {
      chmodSync(path, 0o600)
    } catch (error) {
      server.close()
      reject(error)
    }
  })
}

/**
 * Returns a mark that distinguishes the socket at `path` from earlier and later ones. Returns null
 * if there is none, and on Windows, which keeps no file.
 */
export function socketFileIdentity(path: string): string | null {
  if (isWindows()) return null
  const stat = lstatSync(path, { throwIfNoEntry: false })
  return stat === undefined ? null : `${stat.ino} ${stat.ctimeMs}`
}

/**
 * True if there is a socket at `path` that isn't the one that `mark` describes, and always on
 * Windows, where this is unknown. Then it is worth trying to connect. This check costs far less
 * than a connection.
 */
export function isSocketNew(path: string, mark: string | null): boolean {
  if (isWindows()) return true
  const now = socketFileIdentity(path)
  return now !== null && now !== mark
}

/**
 * Checks the file at `path` before it is used as a socket. It may be missing.
 *
 * @throws QuorateError `STORE_UNUSABLE` if it isn't a socket, belongs to another user, or is open
 *   to others.
 */
export async function refuseForeignSocket(path: string): Promise<void> {
  if (problemOfSocketFile(path) === null) return
  await pause(MODE_MS)
  const problem = problemOfSocketFile(path)
  if (problem === null) return
  throw new QuorateError("STORE_UNUSABLE", "store", `${path} ${problem}`, {
    hint: "Another program created this file. Find out which one, then remove the file.",
  })
}

function problemOfSocketFile(path: string): string | null {
  if (process.getuid === undefined) return null
  const stat = lstatSync(path, { throwIfNoEntry: false })
  if (stat === undefined) return null
  if (!stat.isSocket()) return "is not a socket"
  if (stat.uid !== process.getuid()) return "belongs to another user"
  return (stat.mode & 0o077) === 0 ? null : "is accessible to other users"
}
