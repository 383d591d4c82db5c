/**
 * Parses the address at which the gateway listens. Refuses to serve anything but loopback without
 * TLS, and explains why an address can't be used.
 */

import { type EventEmitter, once } from "node:events"
import type { AddressInfo, Server } from "node:net"
import { connect } from "node:net"
import { createSecureContext } from "node:tls"

import { tryOrNull, errorCodeOrNull, QuorateError, usageError } from "#base/errors"
import { removeFile } from "#files/remove"
import { isLoopback } from "#oauth/loopback"
import { fileVersion } from "#files/file-version"
import { readWithin } from "#files/read-within"
import { secretFileName } from "#files/secret-file-name"
import { listenAt, refuseForeignSocket, socketName } from "#internal/io/machine/ipc/socket-file"

export type ListenAddress =
  | { readonly type: "tcp"; readonly host: string; readonly port: number }
  | { readonly type: "unix"; readonly path: string }

export interface Tls {
  readonly cert: string | Buffer
  readonly key: string | Buffer
  /** Returns the new content if the files were renewed since the last call. */
  readonly renewed?: () => Tls | null
}

const UNIX = "unix:"
/** Enough for hundreds of certificates in one chain. */
const PEM_BYTES_MAX = 1_048_576

/**
 * Parses `PORT` (at 127.0.0.1), `HOST:PORT`, `[IPV6]:PORT` or `unix:PATH`. Returns null for
 * anything else.
 */
export function parseListenAddress(text: string): ListenAddress | null {
  if (text.startsWith(UNIX) && text.length > UNIX.length && !text.includes("\0")) {
    return { type: "unix", path: text.slice(UNIX.length) }
  }
  const whole = /^\d+$/.test(text) ? `127.0.0.1:${text}` : text
  const match = /^(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9.-]+):(\d{1,5})$/.exec(whole)
  const port = Number(match?.[2])
  if (match === null || port > 65_535) return null
  return { type: "tcp", host: (match[1] ?? "").toLowerCase(), port }
}

/**
 * Refuses to serve a network without TLS, because secrets and tokens would cross it in clear text.
 * @throws QuorateError `USAGE`.
 */
export function refuseClearText(address: ListenAddress, tls: Tls | null): void {
  if (tls !== null || address.type === "unix" || isLoopback(address.host)) return
  const message = `${address.host} is not a loopback address, so it requires a certificate`
  throw usageError(
    "USAGE",
    message,
    "specify one with --tls-cert and --tls-key, or listen at 127.0.0.1",
  )
}

/**
 * Reads a certificate and its key, both in PEM.
 *
 * @throws QuorateError `USAGE`, which names the file but never its content.
 */
export function readTls(certFile: string, keyFile: string): Tls {
  let version = fileVersion(certFile, keyFile)
  const [cert, key] = [pem("--tls-cert", certFile), pem("--tls-key", keyFile)]
  const checks = [
    [{ cert }, `${certFile} holds no certificate (PEM)`],
    [{ key }, `${keyFile} holds no private key (PEM, without a password)`],
    [{ cert, key }, `${keyFile} is not the key of ${certFile}`],
  ] as const
  for (const [files, message] of checks)
    if (tryOrNull(() => createSecureContext(files)) === null) throw usageError("USAGE", message)
  return {
    cert,
    key,
    renewed() {
      const now = fileVersion(certFile, keyFile)
      if (now === version) return null
      version = now
      // Between the two new files they don't fit together.
      return tryOrNull(() => readTls(certFile, keyFile))
    },
  }
}

function pem(option: string, file: string): Buffer {
  try {
    const bytes = readWithin(file, PEM_BYTES_MAX)
    if (bytes !== null) return bytes
  } catch (error) {
    const message = `${option}: ${secretFileName(file)} cannot be read (${errorCodeOrNull(error) ?? "unknown"})`
    throw usageError("USAGE", message)
  }
  throw usageError("USAGE", `${file} is too long for a certificate or a key`)
}

/**
 * Listens at the address.
 *
 * @returns the address for clients: a URL, or `unix:PATH`.
 * @throws QuorateError `CANNOT_LISTEN`, which names the address; `STORE_UNUSABLE` if there is
 *   another file at the socket's path.
 */
export async function listenAtAddress(
  server: Server,
  address: ListenAddress,
  secure: boolean,
): Promise<string> {
  if (address.type === "unix") {
    await listenAtFile(server, address.path)
    return `${UNIX}${address.path}`
  }
  server.listen({ host: address.host.replace(/^\[(.*)\]$/, "$1"), port: address.port })
  await once(server, "listening").catch((error: unknown) => {
    throw cannotListen(`${address.host}:${address.port}`, error)
  })
  const { port } = server.address() as AddressInfo
  return `${secure ? "https" : "http"}://${address.host}:${port}`
}

async function listenAtFile(server: Server, path: string): Promise<void> {
  await refuseForeignSocket(path)
  if (await answers(path)) throw cannotListen(path, { code: "EADDRINUSE" })
  // A gateway that was killed leaves its socket file behind. The file belongs to this user, and no
  // process answers there.
  removeFile(path)
  const name = socketName(path)
  try {
    await listenAt(server, name.path)
  } catch (error) {
    name.release()
    // For a folder that doesn't exist, Node says EACCES.
    const why = errorCodeOrNull(error) === "EACCES" ? "ENOENT" : errorCodeOrNull(error)
    throw cannotListen(path, { code: why })
  }
  server.once("close", () => name.release())
}

async function answers(path: string): Promise<boolean> {
  const name = socketName(path)
  const socket = connect(name.path)
  const isAnswered = await waitForEventOrError(socket, "connect")
  socket.destroy()
  name.release()
  return isAnswered
}

/** Returns false if an error comes instead of the event. */
export function waitForEventOrError(emitter: EventEmitter, event: string): Promise<boolean> {
  return once(emitter, event).then(
    () => true,
    () => false,
  )
}

function cannotListen(address: string, error: unknown): QuorateError {
  const code = errorCodeOrNull(error) ?? "unknown"
  const why = WHY[code] ?? code
  return new QuorateError("CANNOT_LISTEN", "usage", `cannot listen at ${address}: ${why}`, {
    cause: error,
    hint: "choose another address with --listen",
  })
}

const WHY: Readonly<Record<string, string>> = {
  EADDRINUSE: "the address is in use",
  EADDRNOTAVAIL: "this machine has no such address",
  ENOTFOUND: "the host name cannot be resolved",
  EACCES: "permission denied",
  ENOENT: "there is no such directory, or this user may not write there",
}
