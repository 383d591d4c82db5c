/**
 * Reads the response to a request that has a connection of its own. Every sender of a refresh token
 * or a login's code uses this, so all of them keep the same responses.
 */

import type { ClientRequest, IncomingMessage } from "node:http"

import { isJsonObject, parseJson } from "../../core/oauth/json.ts"
import { errorWithCode } from "./answer.ts"
import { type Header, headersOf } from "./headers.ts"

/**
 * The longest body of a token response, in bytes. This is far more than servers send, because a
 * response that is cut off here may have held the only refresh token that still works. With the
 * headers, it fits into the refresh worker's record (`EXCHANGE_BYTES_MAX`).
 */
export const TOKEN_BODY_BYTES_MAX = 3_145_728

/** Parsing a longer body could take too much memory. */
const JSON_BYTES_MAX = 262_144

export interface ReceivedResponse {
  readonly status: number
  readonly statusText: string
  /** The names are in lower case. */
  readonly headers: readonly Header[]
  readonly body: Buffer
  /** Why `body` is only a beginning, such as `TOO_LARGE`. Null if the response is complete. */
  readonly error: Error | null
}

/**
 * Waits for the end of the response, and closes the connection. What happens on the connection
 * after a complete body doesn't count.
 *
 * @param signal ends the wait. Its reason is then the error.
 * @throws the connection's error, which has a `code`, if not even the headers have arrived.
 */
export function readResponse(
  sent: ClientRequest,
  bytesMax: number,
  signal?: AbortSignal | null,
): Promise<ReceivedResponse> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    let incoming: IncomingMessage | null = null
    let isDone = false
    const end = (cause: Error): void => {
      if (isDone) return
      isDone = true
      signal?.removeEventListener("abort", abort)
      // The parser reports a fault before the stream has emitted the bytes in front of it.
      while (incoming?.read() != null);
      if (incoming === null) reject(cause)
      else if (bytes > bytesMax)
        resolve(responseOf(incoming, Buffer.concat(chunks, bytesMax), errorWithCode("TOO_LARGE")))
      else resolve(responseOf(incoming, Buffer.concat(chunks), incoming.complete ? null : cause))
      sent.destroy()
    }
    const abort = (): void => end(signal?.reason as Error)
    const close = (): void => end(errorWithCode("ECONNRESET"))
    sent.on("error", end).on("close", close)
    sent.on("upgrade", (_, socket) => (end(errorWithCode("UNEXPECTED_UPGRADE")), socket.destroy()))
    sent.once("response", (message) => {
      incoming = message.on("error", end).on("end", close)
      message.on("data", (chunk: Buffer) => {
        chunks.push(chunk)
        bytes += chunk.length
        if (bytes > bytesMax) close()
      })
    })
    signal?.addEventListener("abort", abort)
    if (signal?.aborted === true) abort()
  })
}

/** A body that is one whole JSON object shows that it is neither cut off nor compressed. */
function responseOf(message: IncomingMessage, body: Buffer, error: Error | null): ReceivedResponse {
  const { statusCode: status = 0, statusMessage: statusText = "" } = message
  const headers = headersOf(message).map(([name, value]) => [name.toLowerCase(), value] as const)
  const plain = headers.filter(
    ([name, value]) => name !== "content-encoding" || value === "identity",
  )
  const isInDoubt = error !== null || plain.length < headers.length
  const isJson = isInDoubt && body.length < JSON_BYTES_MAX && isJsonObject(parseJson(String(body)))
  return {
    status,
    statusText,
    body,
    ...(isJson ? { headers: plain, error: null } : { headers, error }),
  }
}
