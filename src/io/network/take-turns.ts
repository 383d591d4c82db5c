/**
 * Lets two programs take turns on one stream, for instance when a device joins. Each side has
 * proved its key. The connection ends if the other side sends more than it was asked for.
 */

import type { Connection, PeerId, Stream } from "@libp2p/interface"

import { encodeFrame } from "../wire/frame.ts"
import { closeConnection, FramedStream } from "./framed-stream.ts"
import { slackMs } from "./timeouts.ts"
import { after } from "./timer.ts"

/**
 * How many messages may wait until they are read: the last message of one turn, and the first one
 * of the next.
 */
const UNREAD_MAX = 2

export interface ConversationOptions {
  readonly self: PeerId
  readonly stream: Stream
  readonly connection: Connection
  /** The longest payload that the other side may send, in bytes. */
  readonly frameBytesMax: number
}

export class Conversation {
  readonly protocol: string
  /** The raw Ed25519 key that the other side proved in the Noise handshake. */
  readonly peer: Uint8Array
  /** The raw Ed25519 key that this side proved. */
  readonly self: Uint8Array
  /** Resolves when the other side is gone, or when this side has closed the connection. */
  readonly ended: Promise<void>
  readonly #connection: Connection
  readonly #framed: FramedStream
  #unread: unknown[] = []
  #wake: () => void = () => {}
  #isOver = false

  /** Call this without an `await` after the stream was opened or handed over. */
  constructor({ connection, frameBytesMax, self, stream }: ConversationOptions) {
    this.#connection = connection
    this.protocol = stream.protocol
    this.peer = ed25519KeyOf(connection.remotePeer)
    this.self = ed25519KeyOf(self)
    const { promise: ended, resolve: over } = Promise.withResolvers<void>()
    this.ended = ended
    this.#framed = new FramedStream(
      stream,
      {
        frame: (value) => this.#heard(value),
        ended: () => {
          this.#isOver = true
          this.#wake()
          over()
        },
      },
      { frameBytesMax },
    )
  }

  /**
   * Returns the other side's next message, unpacked but not checked. Returns undefined if the other
   * side is gone, has sent an invalid frame, or sends nothing for `timeoutMs` plus the time
   * that the path needs.
   */
  async next(timeoutMs: number): Promise<unknown> {
    if (this.#unread.length === 0 && !this.#isOver) {
      await new Promise<void>((resolve) => {
        const cancel = after(timeoutMs + slackMs(this.#connection), resolve)
        this.#wake = () => (cancel(), resolve())
      })
    }
    return this.#unread.shift()
  }

  /** Returns false if the other side is gone. */
  send(value: unknown): boolean {
    return this.#framed.send(encodeFrame(value))
  }

  /** Ends the connection in good order, so that the last message still arrives. */
  async close(): Promise<void> {
    await this.#framed.close("done")
    await closeConnection(this.#connection)
  }

  #heard(value: unknown): void {
    if (this.#unread.length >= UNREAD_MAX) return this.#framed.abort("talks too much")
    this.#unread.push(value)
    this.#wake()
  }
}

/** Returns an empty array for any other kind of key, because no member has one. */
function ed25519KeyOf({ publicKey }: PeerId): Uint8Array {
  return publicKey?.type === "Ed25519" ? publicKey.raw : new Uint8Array()
}
