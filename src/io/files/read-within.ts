/**
 * Reads files that the user names, up to a limit. The limit is needed because a pipe or a device
 * doesn't say how long it is, and a file that was named by mistake can be larger than the memory.
 */

import { closeSync, fstatSync, openSync, readSync } from "node:fs"

import { errorCodeOrNull } from "../../core/base/errors.ts"

const PIECE_BYTES = 65_536

/** Returns null if the file is longer than `bytesMax`. @throws the system's error. */
export function readWithin(file: string | number, bytesMax: number): Buffer | null {
  const descriptor = typeof file === "number" ? file : openSync(file, "r")
  try {
    if (fstatSync(descriptor).size > bytesMax) return null
    const pieces: Buffer[] = []
    const piece = Buffer.allocUnsafe(PIECE_BYTES)
    let bytes = 0
    for (;;) {
      const length = readPiece(descriptor, piece)
      if (length === 0) return Buffer.concat(pieces)
      bytes += length
      if (bytes > bytesMax) return null
      pieces.push(Buffer.from(piece.subarray(0, length)))
    }
  } finally {
    if (typeof file === "string") closeSync(descriptor)
  }
}

function readPiece(descriptor: number, into: Buffer): number {
  try {
    return readSync(descriptor, into)
  } catch (error) {
    // On Windows this error means the end of a pipe.
    if (errorCodeOrNull(error) === "EOF") return 0
    throw error
  }
}
