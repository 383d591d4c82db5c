/** Decompresses answers, because some servers compress them without being asked. */

// Not every runtime has zstd, and a named import would fail there.
import zlib from "node:zlib"

import { errorCodeOrNull } from "../../core/base/errors.ts"
import { decompressorFor } from "./compression.ts"

const UNPACK = {
  BrotliDecompress: zlib.brotliDecompressSync,
  InflateRaw: zlib.inflateRawSync,
  Unzip: zlib.unzipSync,
  ZstdDecompress: zlib.zstdDecompressSync,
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
  const name = decompressorFor(body, coding)
  if (name === null) return null
  try {
    return new Uint8Array(UNPACK[name](body, { maxOutputLength: bytesMax }))
  } catch (error) {
    return errorCodeOrNull(error) === "ERR_BUFFER_TOO_LARGE" ? "too-large" : null
  }
}
