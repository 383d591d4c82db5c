/** Reads the response to a request that this program sends. The body's length is limited. */

import type { EventEmitter } from "node:events"
import type { ClientRequest, IncomingMessage } from "node:http"

import type { Attempt } from "./rejected-tokens.ts"

/** @throws the connection's error, which has a `code`. */
export function waitForResponse(sent: ClientRequest): Promise<IncomingMessage> {
  return waitFor(sent, "response")
}

export function attemptOfMessage(response: IncomingMessage): Attempt<IncomingMessage> {
  const { headers, statusCode: status = 502 } = response
  const discard = (): void => void response.destroy()
  return { response, status, challenge: headers["www-authenticate"], discard }
}

/** Returns the first value of an event of a socket or a request, unless that fails or closes. */
export function waitFor<Value>(emitter: EventEmitter, event: string): Promise<Value> {
  return new Promise((resolve, reject) => {
    emitter.once(event, resolve).on("error", reject)
    // There may be no error, for example if a server switches to another protocol unasked.
    emitter.once("close", () => reject(errorWithCode("ECONNRESET")))
  })
}

/** @throws an error with the code `TOO_LARGE`, or the connection's error. */
export async function readBodyWithLimit(
  answer: IncomingMessage,
  bytesMax: number,
): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of answer as AsyncIterable<Uint8Array>) {
    bytes += chunk.length
    if (bytes > bytesMax) throw errorWithCode("TOO_LARGE")
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

export function errorWithCode(code: string): Error {
  return Object.assign(new Error(code), { code })
}
