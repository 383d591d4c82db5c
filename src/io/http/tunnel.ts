/**
 * A connection through a proxy (`CONNECT`, RFC 9110 §9.3.6). Bytes that are written before the
 * proxy has opened the connection wait until then, so the caller can start TLS with the server at
 * once. The proxy sees only the server's name and port.
 */

import { type Duplex, duplexPair } from "node:stream"

import { errorCodeOrNull } from "../../core/base/errors.ts"
import { errorWithCode } from "./answer.ts"
import { trustFor } from "./authorities.ts"

/** The longest response of a proxy before the connection is open. */
const HEAD_BYTES_MAX = 65_536
const OPEN_MS = 30_000

/**
 * Returns a stream that emits `open`. Before that it fails with `PROXY_AUTH`, `PROXY_REFUSED`,
 * `PROXY_FAILED`, `PROXY_TIMEOUT` or `PROXY_UNREACHABLE`. Later it fails with the connection's own
 * error.
 *
 * @throws an error with the code `PROXY_INVALID`
 */
export function tunnelThrough(proxy: URL, destination: string): Duplex {
  const [near, far] = duplexPair()
  const host = proxy.hostname.replace(/^\[(.*)\]$/, "$1")
  const { ClientRequest } = process.getBuiltinModule("node:http")
  const { Agent } = process.getBuiltinModule(
    proxy.protocol === "https:" ? "node:https" : "node:http",
  )
  // VS Code replaces `request` with a function that would send this through its own proxy.
  const sent = new ClientRequest({
    protocol: proxy.protocol,
    method: "CONNECT",
    host,
    port: proxy.port,
    path: destination,
    setDefaultHeaders: false,
    headers: { host: destination, ...authorizationOf(proxy) },
    agent: new Agent(),
    maxHeaderSize: HEAD_BYTES_MAX,
    // Without a name, Node would expect the destination's certificate.
    servername: "",
    ...trustFor(host),
  })
  const late = setTimeout(() => near.destroy(errorWithCode("PROXY_TIMEOUT")), OPEN_MS)
  near.once("close", () => {
    clearTimeout(late)
    sent.destroy()
  })
  sent.on("error", (error) => near.destroy(errorBeforeOpen(error)))
  sent.once("connect", ({ statusCode = 0 }, socket, first) => {
    near.once("close", () => socket.destroy())
    if (statusCode >= 300) return void near.destroy(errorWithCode(codeOfRefusal(statusCode)))
    clearTimeout(late)
    socket.unshift(first)
    far.pipe(socket).pipe(far)
    socket.on("error", (error) => near.destroy(error))
    // After an orderly end there may still be unread data, so only destroy the tunnel after an
    // abrupt one.
    socket.on("close", () => socket.readableEnded || near.destroy())
    near.emit("open")
  })
  sent.end()
  return near
}

function authorizationOf({ password, username }: URL): Readonly<Record<string, string>> {
  try {
    const login = [username, password].map(decodeURIComponent).join(":")
    // RFC 7617 §2.1: credentials are encoded as UTF-8.
    const credentials = Buffer.from(login, "utf8").toString("base64")
    return login === ":" ? {} : { "proxy-authorization": `Basic ${credentials}` }
  } catch {
    throw errorWithCode("PROXY_INVALID")
  }
}

function codeOfRefusal(status: number): string {
  if (status === 407) return "PROXY_AUTH"
  return status >= 400 && status < 500 ? "PROXY_REFUSED" : "PROXY_FAILED"
}

/**
 * Replaces the error codes of the system and of Node's parser, which would read as if the server
 * itself had failed. The code for a certificate stays, because it says what is wrong.
 */
function errorBeforeOpen(error: Error): Error {
  const code = errorCodeOrNull(error) ?? ""
  // The proxy has ended the connection, or its response isn't HTTP.
  if (code === "ECONNRESET" || code.startsWith("HPE_")) return errorWithCode("PROXY_FAILED")
  return /^E(?:[A-Z]+|AI_[A-Z]+)$/.test(code) ? errorWithCode("PROXY_UNREACHABLE") : error
}

/**
 * Returns the code to report if a connection through a proxy has failed with `code`. The system's
 * codes and `TIMEOUT` are left to direct connections, so a cause also tells the route.
 */
export function codeThroughProxy(code: string): string {
  if (code === "TIMEOUT" || code === "ETIMEDOUT") return "PROXY_TIMEOUT"
  return /^E(?:CONN|NET|HOST|PIPE|NOTFOUND|AI_)/.test(code) ? "PROXY_FAILED" : code
}
