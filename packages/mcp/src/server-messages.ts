/**
 * Receives the messages that an MCP server sends by itself, such as questions to the client. They
 * come on a separate event stream, which this file opens again whenever it ends.
 */

import { longPause } from "#http/long-pause"
import { readEvents, StreamPosition } from "./answer.ts"
import { type Message, RemoteError } from "./message.ts"
import type { ServerAnswer, RemoteSession } from "./remote-session.ts"

/** The shortest pause before the stream is opened again, in ms. */
const RETRY_MS = 1_000
/**
 * The longest pause that this program chooses by itself, in ms. The server can ask for a longer
 * one.
 */
const RETRY_MAX_MS = 60_000
/**
 * How long the first call waits until the stream is open, in ms. Some servers answer only once they
 * have a message.
 */
const OPENING_MS = 1_000

/** No server gives a session this name. */
const NO_SESSION = ""

/** Opens the stream, after the event with this id. */
export type OpenStream = (signal: AbortSignal, lastEventId: string | null) => Promise<ServerAnswer>

export interface ServerMessages {
  /** Returns false until the client has finished its greeting. */
  hasBegun(): boolean
  /**
   * Opens the stream unless the session has one. Resolves when the server has accepted it, because
   * a server drops questions that it asks earlier.
   */
  listen(): Promise<void>
  close(): void
}

export function serverMessages(
  session: RemoteSession,
  open: OpenStream,
  deliver: (message: Message) => Promise<void>,
): ServerMessages {
  const closed = new AbortController()
  const { signal } = closed
  /** The session for which a stream was opened last. Undefined until the first one is opened. */
  let streamed: string | null | undefined
  const keepListening = async (name: string | null, opened: () => void): Promise<void> => {
    const position = new StreamPosition()
    let waitMs = RETRY_MS
    while (!signal.aborted && session.name === name) {
      const beganMs = performance.now()
      try {
        const { head, text } = await open(signal, position.lastEventId)
        opened()
        const { statusCode: status = 0 } = head
        // The server has no such stream, or has forgotten the session. In that case the next
        // request will show it.
        if (text !== null && status < 500 && status !== 429) return
        if (text === null) {
          for await (const received of readEvents(head, position)) await deliver(received)
          // A server that says when to come back has closed the stream on purpose. Proxies close
          // silent streams after a while.
          if (position.retryMs !== null || performance.now() - beganMs > waitMs) waitMs = RETRY_MS
        }
      } catch (error) {
        if (!(error instanceof RemoteError)) throw error
      }
      await longPause(Math.max(position.retryMs ?? 0, waitMs), { signal, ref: false })
      waitMs = Math.min(waitMs * 2, RETRY_MAX_MS)
    }
  }
  return {
    hasBegun: () => streamed !== undefined,
    async listen() {
      const { name } = session
      if (streamed === name) return
      streamed = name
      const opened = new Promise<void>((resolve) => {
        keepListening(name, resolve)
          // Without a login there is no stream until another request brings one.
          .catch(() => {
            if (streamed === name) streamed = NO_SESSION
          })
          .finally(resolve)
      })
      await Promise.race([opened, longPause(OPENING_MS, { ref: false })])
    },
    close: () => closed.abort(),
  }
}
