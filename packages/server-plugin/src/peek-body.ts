/**
 * Reads a request's body and puts it back, so that the real server can still read and check it
 * itself.
 */

import type { IncomingMessage } from "node:http"

const BODY_BYTES_MAX = 65_536

/**
 * Returns the whole body of `request`, which can still be read from its beginning.
 *
 * Bytes can only be restored before `end` is emitted. So this reads until the parser says
 * `complete`, and puts the bytes back before Node can emit another event.
 * @returns null if the body is empty or larger than 64 KiB, or if the client has gone away.
 */
export function peekBody(request: IncomingMessage): Promise<string | null> {
  if (request.headers["content-length"] === "0") return Promise.resolve(null)
  return new Promise((resolve) => {
    const chunks: Buffer[] = []
    let bytes = 0
    const finish = (text: string | null): void => {
      request.off("readable", look).off("close", gone)
      if (bytes > 0) request.unshift(Buffer.concat(chunks))
      resolve(text)
    }
    const gone = (): void => finish(null)
    const look = (): void => {
      for (let chunk = request.read(); chunk !== null; chunk = request.read()) {
        chunks.push(chunk)
        bytes += chunk.length
        if (bytes > BODY_BYTES_MAX) return finish(null)
      }
      if (request.complete) finish(bytes === 0 ? null : Buffer.concat(chunks).toString("utf8"))
    }
    request.on("readable", look).on("close", gone)
  })
}
