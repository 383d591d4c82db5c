/** Tells how a response's body is compressed. Some servers compress although asked not to. */

/** Each is the name of a class of `node:zlib`. `Unzip` reads both gzip and the zlib format. */
export type Decompressor = "BrotliDecompress" | "InflateRaw" | "Unzip" | "ZstdDecompress"

const GZIP_FIRST_BYTE = 0x1f
const OPENING_BRACE = 0x7b
/** The low four bits of the first byte in the zlib format (RFC 1950 §2.2). */
const ZLIB_METHOD = 8

/**
 * @param coding the value of `Content-Encoding`.
 * @returns null if the coding is unknown, or the body is plain.
 */
export function decompressorFor(body: Uint8Array, coding: string): Decompressor | null {
  const name = coding.trim().toLowerCase()
  if (name === "br") return "BrotliDecompress"
  const first = body[0] ?? ZLIB_METHOD
  // A plain body may claim a coding, and indented JSON is even a valid raw deflate stream.
  if (first === OPENING_BRACE) return null
  if (name === "zstd") return "ZstdDecompress"
  // Some servers send `deflate` without the zlib header (RFC 9110 §8.4.1.2).
  const hasHeader = first === GZIP_FIRST_BYTE || (first & 0x0f) === ZLIB_METHOD
  if (name === "deflate" && !hasHeader) return "InflateRaw"
  return /gzip|deflate/.test(name) ? "Unzip" : null
}
