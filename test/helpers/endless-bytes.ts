/** Input that never ends, and a caller that sends it to one of the test's own listeners. */

import type { Socket } from "node:net"
import { setImmediate as nextTurn } from "node:timers/promises"

import { randomIntBelow, seededRandom } from "../../src/core/base/random.ts"

/** Far more than any listener may read, and than the system's buffers hold. */
export const OFFERED_BYTES: number = 32 * 1_048_576
const CHUNK_BYTES = 16_384
const TRICKLED_BYTES = 200

export interface Input {
  /** Sent once. Each character is a byte. */
  readonly head: string
  /** Repeated after that. */
  readonly repeated: string
}

export function randomText(seed: number, length: number): string {
  const random = seededRandom(seed)
  return Array.from({ length }, () => String.fromCodePoint(randomIntBelow(random, 256))).join("")
}

/** Sends the first bytes, one in each turn of the event loop. Returns what is left. */
export async function trickle(socket: Socket, { head, repeated }: Input): Promise<Input> {
  const text = head + repeated.repeat(Math.ceil(TRICKLED_BYTES / repeated.length))
  socket.setNoDelay()
  for (const byte of text.slice(0, TRICKLED_BYTES)) {
    socket.write(byte, "latin1")
    await nextTurn()
  }
  return { head: text.slice(TRICKLED_BYTES), repeated }
}

/** Sends until the listener ends the connection, or has taken {@link OFFERED_BYTES}. */
export async function flood(socket: Socket, { head, repeated }: Input): Promise<void> {
  const chunk = Buffer.from(repeated.repeat(Math.ceil(CHUNK_BYTES / repeated.length)), "latin1")
  socket.write(head, "latin1")
  for (let sent = 0; sent < OFFERED_BYTES && socket.writable; sent += chunk.length)
    await new Promise((resolve) => socket.write(chunk, resolve))
  socket.destroy()
}
