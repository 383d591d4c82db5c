/**
 * Writes and reads frames on a byte stream. A frame is four bytes of length (big-endian), and then
 * one packed value. This file limits how long a frame can be, and so how much memory a peer can
 * use. It doesn't load zod, because IPC client processes use this file and should start fast.
 */

import { FrameError } from "./errors.ts"
import { PACKED_BYTES_MAX, pack, unpack } from "./pack.ts"

const HEADER_BYTES = 4

/**
 * The longest payload of a frame, in bytes. If a peer announces more, it is rejected before any of
 * it is read.
 */
export const FRAME_BYTES_MAX: number = PACKED_BYTES_MAX

/** Makes a frame from packed bytes. @throws FrameError `too-long` */
export function framePackedBytes(
  payload: Uint8Array,
  bytesMax: number = FRAME_BYTES_MAX,
): Uint8Array {
  if (payload.length > bytesMax) throw new FrameError("too-long")
  const frame = new Uint8Array(HEADER_BYTES + payload.length)
  new DataView(frame.buffer).setUint32(0, payload.length)
  frame.set(payload, HEADER_BYTES)
  return frame
}

/** Packs a value and makes a frame from it. @throws FrameError `too-long` */
export function encodeFrame(value: unknown): Uint8Array {
  return framePackedBytes(pack(value, FRAME_BYTES_MAX))
}

/**
 * Splits a stream into frames. It keeps at most one incomplete frame in memory. After an error it
 * can't be used any more, because it doesn't know where the next frame begins.
 */
export class FrameDecoder {
  readonly #bytesMax: number
  readonly #header = new Uint8Array(HEADER_BYTES)
  /** The part of the frame that comes next: its header, or its payload. */
  #part = this.#header
  /** How many bytes of that part have arrived. */
  #filled = 0
  #failed: FrameError | null = null

  /** @param bytesMax the longest payload to accept. @defaultValue FRAME_BYTES_MAX */
  constructor(bytesMax: number = FRAME_BYTES_MAX) {
    this.#bytesMax = bytesMax
  }

  /**
   * Adds bytes, and returns the values that are complete now, in order.
   *
   * @throws only FrameError. Valid values in the same chunk are lost then.
   */
  push(chunk: Uint8Array): unknown[] {
    if (this.#failed !== null) throw this.#failed
    try {
      return this.#take(chunk)
    } catch (error) {
      this.#part = this.#header
      this.#failed = error instanceof FrameError ? error : new FrameError("malformed")
      throw this.#failed
    }
  }

  #take(chunk: Uint8Array): unknown[] {
    const values: unknown[] = []
    let offset = 0
    while (offset < chunk.length) {
      const bytes = chunk.subarray(offset, offset + this.#part.length - this.#filled)
      this.#part.set(bytes, this.#filled)
      this.#filled += bytes.length
      offset += bytes.length
      if (this.#filled < this.#part.length) break
      this.#filled = 0
      if (this.#part === this.#header) this.#part = this.#newPayload()
      else {
        values.push(unpack(this.#part, this.#bytesMax))
        this.#part = this.#header
      }
    }
    return values
  }

  #newPayload(): Uint8Array<ArrayBuffer> {
    const length = new DataView(this.#header.buffer).getUint32(0)
    if (length > this.#bytesMax) throw new FrameError("too-long")
    if (length === 0) throw new FrameError("empty")
    return new Uint8Array(length)
  }
}
