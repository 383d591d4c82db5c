/** Decompresses answers, because some servers compress them without being asked. */

import { brotliDecompressSync, unzipSync } from "node:zlib"

import { errorCodeOrNull } from "../../core/base/errors.ts"

const UNPACK = {
  gzip: unzipSync,
  "x-gzip": unzipSync,
  deflate: unzipSync,
  br: brotliDecompressSync,
}

/**
 * @param coding the value of `Content-Encoding`.
 * @param bytesMax the longest result.
 * @returns null if the coding is unknown, or if the body isn't compressed that way.
 */
export function decompressBody(
  body: Uint8Array,
  coding: string,
  bytesMax: number,
): Uint8Array<ArrayBuffer> | "too-large" | null {
  const name = coding.trim().toLowerCase()
  if (!Object.hasOwn(UNPACK, name)) return null
  const unpack = UNPACK[name as keyof typeof UNPACK]
  try {
    return new Uint8Array(unpack(body, { maxOutputLength: bytesMax }))
  } catch (error) {
    return errorCodeOrNull(error) === "ERR_BUFFER_TOO_LARGE" ? "too-large" : null
  }
}
