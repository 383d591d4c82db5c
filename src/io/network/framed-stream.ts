/**
 * Sends and receives frames on a libp2p stream. This file decides how many bytes may wait to be
 * sent, and that one invalid frame ends the connection. `link.ts` decides what the frames mean, and
 * `gater.ts` how much a member may send.
 */

import type { Connection, Stream } from "@libp2p/interface"
import { FrameError } from "../wire/errors.ts"
import { FRAME_BYTES_MAX, FrameDecoder } from "../wire/frame.ts"
import type { ReceiveLimit } from "./gater.ts"
import { slackMs } from "./timeouts.ts"
import { after } from "./timer.ts"

/**
 * How many bytes may wait for a slow peer. Three of the longest frames fit, and some short ones.
 */
const QUEUE_BYTES_MAX = 1_048_576
const QUEUE_FRAMES_MAX = 1_024
/**
 * How many bytes to read before checking the peer's limit again. One chunk can contain hundreds of
 * frames, and a peer above its limit should not get all of them processed.
 */
const SLICE_BYTES = 16_384

export interface ReadingLimits {
  /** The longest payload that the peer may send, in bytes. @defaultValue FRAME_BYTES_MAX */
  readonly frameBytesMax?: number
  /** Limits how much the peer may send. @defaultValue no limit */
  readonly pace?: ReceiveLimit
}

export interface FramedStreamHandlers {
  /**
   * Called with each frame's value, which is unpacked but not checked. If this throws a FrameError,
   * the stream ends.
   */
  frame(value: unknown): void
  /** Called once. `reason` is a short identifier. */
  ended(reason: string): void
}

export class FramedStream {
  readonly #stream: Stream
  readonly #handlers: FramedStreamHandlers
  readonly #decoder: FrameDecoder
  readonly #pace: ReceiveLimit | undefined
  #queue: Uint8Array[] = []
  #queueBytes = 0
  #ended = false

  /**
   * Call this without an `await` after the stream was opened or handed over. Otherwise its first
   * bytes are lost.
   */
  constructor(stream: Stream, handlers: FramedStreamHandlers, limits: ReadingLimits) {
    this.#decoder = new FrameDecoder(limits.frameBytesMax ?? FRAME_BYTES_MAX)
    this.#pace = limits.pace
    this.#stream = stream
    this.#handlers = handlers
    updateSeldom(stream)
    stream.addEventListener("message", (event) => this.#receive(event.data.subarray()))
    stream.addEventListener("drain", () => this.#flush())
    stream.addEventListener("remoteCloseWrite", () => this.#end("closed"))
    stream.addEventListener("close", (event) => this.#end(event.error ? "reset" : "closed"))
    // If the peer closed the stream while it was being opened, no event will come. End it here, but
    // only after reading what the peer has sent.
    if (stream.remoteWriteStatus === "closed") queueMicrotask(() => this.#end("closed"))
  }

  /**
   * Sends a frame, or queues it if earlier frames are waiting. Returns false if the frame was
   * dropped, because the queue is full or the stream has ended.
   */
  send(frame: Uint8Array): boolean {
    if (this.#ended) return false
    if (this.#queue.length === 0 && !this.#stream.writableNeedsDrain) return this.#write(frame)
    const bytes = this.#queueBytes + frame.length
    if (bytes > QUEUE_BYTES_MAX || this.#queue.length >= QUEUE_FRAMES_MAX) return false
    this.#queue.push(frame)
    this.#queueBytes = bytes
    return true
  }

  /**
   * Ends the stream in good order: what was already handed to libp2p is still sent, for up to a
   * second. Frames in the queue are dropped.
   */
  async close(reason: string): Promise<void> {
    if (this.#ended) return
    this.#end(reason)
    await this.#stream.close({ signal: AbortSignal.timeout(1_000) }).catch(() => undefined)
  }

  /** Ends the stream at once, and drops what was not sent yet. */
  abort(reason: string): void {
    if (this.#ended) return
    this.#end(reason)
    this.#stream.abort(new Error(reason))
  }

  #receive(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length && !this.#ended;) {
      const slice = chunk.subarray(at, at + SLICE_BYTES)
      const frames = this.#read(slice)
      at += slice.length
      const waitMs = this.#pace?.received(slice.length, frames) ?? 0
      if (waitMs > 0) return this.#rest(chunk.subarray(at), waitMs)
    }
    if (!this.#ended && this.#stream.readStatus === "paused") this.#stream.resume()
  }

  /** Returns how many frames were completed by these bytes. */
  #read(slice: Uint8Array): number {
    try {
      const values = this.#decoder.push(slice)
      for (const value of values) if (!this.#ended) this.#handlers.frame(value)
      return values.length
    } catch (error) {
      if (!(error instanceof FrameError)) throw error
      this.abort(`bad-frame-${error.reason}`)
      return 0
    }
  }

  /** Stops reading for a while. Meanwhile the peer can't send more than the stream's window. */
  #rest(unread: Uint8Array, waitMs: number): void {
    if (this.#stream.readStatus === "readable") this.#stream.pause()
    after(waitMs, () => this.#receive(unread))
  }

  #write(frame: Uint8Array): boolean {
    try {
      this.#stream.send(frame)
      return true
    } catch {
      // The stream has closed, although its `close` event may not have come yet.
      this.abort("reset")
      return false
    }
  }

  #flush(): void {
    while (!this.#ended && !this.#stream.writableNeedsDrain) {
      const frame = this.#queue.shift()
      if (frame === undefined) return
      this.#queueBytes -= frame.length
      this.#write(frame)
    }
  }

  #end(reason: string): void {
    if (this.#ended) return
    this.#ended = true
    this.#queue = []
    this.#handlers.ended(reason)
  }
}

/** Ends a connection. It waits until the last messages have been sent, but not for long. */
export async function closeConnection(connection: Connection): Promise<void> {
  const signal = AbortSignal.timeout(1_000 + slackMs(connection))
  await connection.close({ signal }).catch((error: unknown) => {
    connection.abort(error instanceof Error ? error : new Error("close failed"))
  })
}

/**
 * Makes Yamux, which puts several streams into one connection, send fewer window updates. It would
 * answer every message with one (@libp2p/yamux 8.0.3), which costs a packet and wakes the peer. The
 * sender only needs an update when half of the window is used.
 */
function updateSeldom(stream: Stream & Partial<YamuxWindow>): void {
  const update = stream.sendWindowUpdate?.bind(stream)
  if (update === undefined) return
  stream.sendWindowUpdate = () => {
    const { recvWindow = 0, recvWindowCapacity = 0 } = stream
    if (2 * recvWindowCapacity <= recvWindow) update()
  }
}

interface YamuxWindow {
  /** The size of the window in bytes. */
  readonly recvWindow: number
  /** How many bytes of the window are unused. */
  readonly recvWindowCapacity: number
  sendWindowUpdate(): void
}
