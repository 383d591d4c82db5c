/**
 * Repairs the headers of a response before Node's parser sees them. Even when it is lenient, that
 * parser drops a whole response for one malformed line, and a new refresh token with it. Strict
 * parsing guards against a second response on the connection, and here there is none.
 */

import type { Socket } from "node:net"
import { Duplex } from "node:stream"

/** Node's own limit of 16 KiB is too small for some gateways, which add cookies and policies. */
export const HEADER_BYTES_MAX = 524_288

/** A name and its value (RFC 9110 §5.1). */
const FIELD = /^ *([\w!#$%&'*+.^`|~-]+) *:(.*)$/
const FRAMING = /^(?:content-length|transfer-encoding)$/
const CONTROL = /[^\x20-\x7e\x80-\xff]/g
/** Another response follows this one (RFC 9110 §15.2). */
const INTERIM = /^\S+ 1(?!01)/

/**
 * Returns the stream on which to make one request. It never pauses the socket, because a connection
 * that breaks drops what has not been read. So the response's reader must have a limit.
 */
export function withRepairedHeaders(socket: Socket): Duplex {
  const stream = new Duplex({
    read: () => {},
    // A small request leaves in one packet.
    writev: (parts, done) => void socket.write(Buffer.concat(parts.map((one) => one.chunk)), done),
    destroy: (error, done) => (socket.destroy(), done(error)),
  }).on("error", () => {})
  /** The lines that wait for the end of the headers. Null once the bytes pass unchanged. */
  let lines: string[] | null = []
  let line = ""
  let bytes = 0
  const passOn = (): void => {
    if (lines !== null) stream.push([...lines, line].join("\n"), "latin1")
    lines = null
  }
  socket.on("data", (chunk: Buffer) => {
    let at = 0
    while (lines !== null && at < chunk.length) {
      const end = chunk.indexOf("\n", at) + 1 || chunk.length
      line += chunk.toString("latin1", at, end)
      bytes += end - at
      at = end
      const isHttp = lines.length > 0 || "HTTP/".startsWith(line.trim().slice(0, 5))
      // The parser names the fault.
      if (!isHttp || bytes > 2 * HEADER_BYTES_MAX) passOn()
      else if (chunk[end - 1] === 10) {
        const isBlank = line === "\r\n" || line === "\n"
        if (!isBlank) lines.push(line.slice(0, -1))
        line = ""
        if (!isBlank || lines.length === 0) continue
        const head = repaired(lines)
        lines = INTERIM.test(head) ? [] : null
        stream.push(head, "latin1")
      }
    }
    if (at < chunk.length) stream.push(chunk.subarray(at))
  })
  socket.on("end", () => (passOn(), stream.push(null)))
  socket.on("error", (error) => stream.destroy(error))
  socket.on("close", () => socket.readableEnded || stream.destroy())
  return stream
}

/** Joins folded lines (RFC 9112 §5.2), and leaves out those that are no header. */
function repaired(lines: readonly string[]): string {
  const [status = "", ...others] = lines.map((line) => line.replaceAll(CONTROL, " "))
  const fields = others
    .join("\n")
    .replaceAll("\n ", " ")
    .split("\n")
    .flatMap((line) => {
      const [, name, value = ""] = FIELD.exec(line) ?? []
      return name === undefined ? [] : [{ name: name.toLowerCase(), value }]
    })
  const lengths = fields.filter(({ name }) => name === "content-length")
  const codings = fields.filter(({ name }) => name === "transfer-encoding")
  const values = lengths.flatMap(({ value }) => value.split(",").map((one) => one.trim()))
  const length = [...new Set(values)].join()
  // One header may say where the body ends. Otherwise it ends with the connection (RFC 9112 §6.3).
  const chunked = codings.find(({ value }) => /\bchunked\b/i.test(value))
  const framing = chunked ?? (/^\d+$/.test(length) ? lengths[0] : undefined)
  if (framing) framing.value = chunked ? "chunked" : length
  const kept = fields.filter((one) => one === framing || !FRAMING.test(one.name))
  return `${status.trim()}\r\n${kept.map(({ name, value }) => `${name}:${value}\r\n`).join("")}\r\n`
}
