/**
 * A lock for Linux that needs no command and never expires.
 *
 * A process that wants the lock listens on a Unix socket beside the file, and then looks for other
 * such sockets. It has the lock if none of them accepts a connection. Otherwise it withdraws and
 * tries again. Each process announces itself before it looks, so two cannot miss each other. The
 * kernel closes a socket when its last process ends, also across containers.
 */

import { randomBytes } from "node:crypto"
import { closeSync, openSync, readdirSync, renameSync, unlinkSync } from "node:fs"
import { connect, createServer } from "node:net"
import { basename, dirname, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { tryOrNull, errorCodeOrNull } from "../../../../src/core/base/errors.ts"
import { sha256 } from "./record.ts"

export const SOCKET_NAME: RegExp = /^\.lock-[0-9a-f]{16}-[0-9a-f]{12}$/
const RETRY_MS = 20
const RETRY_MS_MAX = 200
/** The longest path of a socket, in bytes. */
const ADDRESS_MAX = 107

export interface SocketLock {
  /** A process that inherits this descriptor keeps the lock. */
  readonly descriptor: number | undefined
  readonly release: () => void
}

/**
 * @throws the system's error if sockets don't work in the file's folder. Even then, it has waited
 *   for the sockets that it could reach.
 */
export async function lockBySocket(path: string, signal: AbortSignal): Promise<SocketLock> {
  const folder = dirname(path)
  const prefix = `.lock-${sha256(basename(path)).slice(0, 16)}-`
  const isTaken = async (own?: string): Promise<boolean> => {
    const others = readdirSync(folder).filter((name) => name.startsWith(prefix) && name !== own)
    return (await Promise.all(others.map((name) => isListening(folder, name)))).includes(true)
  }
  for (let waitMs = RETRY_MS; ; waitMs = Math.min(2 * waitMs, RETRY_MS_MAX)) {
    signal.throwIfAborted()
    if (!(await isTaken())) {
      const name = prefix + randomBytes(6).toString("hex")
      const lock = await announce(folder, name)
      let isOurs = false
      try {
        isOurs = !(await isTaken(name))
        if (isOurs) return lock
      } finally {
        if (!isOurs) lock.release()
      }
    }
    await pause(waitMs * (0.5 + Math.random()))
  }
}

async function announce(folder: string, name: string): Promise<SocketLock> {
  const server = createServer((socket) => socket.destroy()).unref()
  const release = (): void => {
    tryOrNull(() => unlinkSync(join(folder, name)))
    server.close()
  }
  // A socket that is not listening yet would be taken for a dead one, so it gets its name later.
  const draft = `.lock-${"0".repeat(16)}-${randomBytes(6).toString("hex")}`
  try {
    await withAddress(
      folder,
      draft,
      (path) =>
        new Promise<void>((resolve, reject) => {
          // With `sudo`, the user's own processes must be able to connect.
          server.on("error", reject).listen({ path, exclusive: true, writableAll: true }, resolve)
        }),
    )
    renameSync(join(folder, draft), join(folder, name))
  } catch (error) {
    release()
    throw error
  }
  const { fd = -1 } = (server as { readonly _handle?: { readonly fd?: number } })._handle ?? {}
  return { descriptor: fd < 0 ? undefined : fd, release }
}

/** Removes the socket if its process has ended. */
function isListening(folder: string, name: string): Promise<boolean> {
  return withAddress(
    folder,
    name,
    (path) =>
      new Promise((resolve, reject) => {
        const socket = connect({ path }, () => {
          socket.destroy()
          resolve(true)
        })
        socket.on("error", (error) => {
          const code = errorCodeOrNull(error)
          if (code === "ECONNREFUSED") tryOrNull(() => unlinkSync(join(folder, name)))
          if (code === "ECONNREFUSED" || code === "ENOENT") resolve(false)
          // The sender accepts no connections, so its queue may be full.
          else if (code === "EAGAIN" || code === "ECONNRESET") resolve(true)
          else reject(error)
        })
      }),
  )
}

/** Gives `use` a path of the socket that is short enough. */
async function withAddress<T>(
  folder: string,
  name: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const path = join(folder, name)
  if (Buffer.byteLength(path) <= ADDRESS_MAX) return use(path)
  const descriptor = openSync(folder, "r")
  try {
    return await use(`/proc/self/fd/${descriptor}/${name}`)
  } finally {
    closeSync(descriptor)
  }
}
