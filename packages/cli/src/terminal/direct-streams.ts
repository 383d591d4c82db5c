/**
 * Writes to stdout and stderr without Node's own streams. Loading those takes as long as reading
 * and decrypting a token.
 */

import { writeSync } from "node:fs"

import { isWindows } from "#internal/io/machine/windows/access"
import type { OutputStream, Streams } from "./output.ts"

/**
 * The streams of this process. On Windows these are Node's own, because only they know the
 * console's encoding.
 */
export function directStreams(): Streams {
  if (isWindows()) return process
  return {
    stdout: new DirectStream(1, () => process.stdout),
    stderr: new DirectStream(2, () => process.stderr),
  }
}

class DirectStream implements OutputStream {
  readonly isTTY = false
  readonly columns = 0
  readonly #descriptor: number
  readonly #stream: () => OutputStream
  #hear: (error: NodeJS.ErrnoException) => void = () => undefined

  constructor(descriptor: number, stream: () => OutputStream) {
    this.#descriptor = descriptor
    this.#stream = stream
  }

  on(_: "error", hear: (error: NodeJS.ErrnoException) => void): void {
    this.#hear = hear
  }

  write(text: string, done?: () => void): void {
    let rest = Buffer.from(text)
    try {
      while (rest.length > 0) rest = rest.subarray(writeSync(this.#descriptor, rest))
    } catch (error) {
      const failure = error as NodeJS.ErrnoException
      // The pipe is full, and another process has made it non-blocking. So leave the rest to Node's
      // stream, which can wait for the reader.
      if (failure.code === "EAGAIN") return this.#later(rest, done)
      this.#hear(failure)
    }
    done?.()
  }

  #later(rest: Uint8Array, done: (() => void) | undefined): void {
    const stream = this.#stream()
    stream.on("error", this.#hear)
    stream.write(rest, done)
  }
}
