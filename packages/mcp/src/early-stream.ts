/**
 * The stream for a server's own messages, opened before a client that takes a URL asks for it. Such
 * a client asks for the stream and sends its first call at the same time. If the call were faster,
 * the server would drop a question that it asks at once.
 */

import { setTimeout as pause } from "node:timers/promises"

import type { HttpRequest } from "./http-client.ts"
import type { ServerAnswer, RemoteSession } from "./remote-session.ts"

/**
 * How long a client's greeting waits for the stream, in ms. Some servers answer only once they have
 * a message.
 */
const OPENING_MS = 1_000
/** A client that hasn't asked for the stream after this time, in ms, doesn't want it. */
const UNUSED_MS = 10_000

export interface EarlyStream {
  /** Resolves when the server has answered, or after a moment if the server is slow. */
  readonly opened: Promise<unknown>
  /**
   * Returns the server's response to the first client that asks. Returns null if there is none, and
   * the client's own request has to be sent.
   */
  take(): Promise<ServerAnswer | null>
  close(): void
}

export function openEarly(session: RemoteSession, headers: HttpRequest["headers"]): EarlyStream {
  const ended = new AbortController()
  const { signal } = ended
  let answer = session.send({ method: "GET", headers, signal }).catch(() => null)
  const unused = setTimeout(() => ended.abort(), UNUSED_MS).unref()
  return {
    opened: Promise.race([answer, pause(OPENING_MS, null, { ref: false })]),
    async take() {
      clearTimeout(unused)
      const taken = signal.aborted ? null : answer
      answer = Promise.resolve(null)
      return taken
    },
    close() {
      clearTimeout(unused)
      ended.abort()
    },
  }
}
