/** Decompresses responses, because some servers compress them although asked not to. */

import { errorCodeOrNull } from "../../core/base/errors.ts"
import { errorWithCode } from "./answer.ts"

export interface Decompressed {
  readonly body: Uint8Array
  /** Why `body` is only a beginning, such as `TOO_LARGE`. Null if it is complete. */
  readonly error: Error | null
}

/**
 * Keeps the beginning of a body that is cut off or too long, because that may have the only refresh
 * token. Returns the body as it is if the coding is unknown, or the body isn't compressed that way.
 *
 * @param coding the value of `Content-Encoding`.
 * @param bytesMax the longest result.
 */
export function decompressBody(body: Uint8Array, coding: string, bytesMax: number): Decompressed {
  const name = /^br$|^zstd$|gzip|deflate/.exec(coding.trim().toLowerCase())?.[0]
  if (name === undefined) return { body, error: null }
  const zlib = process.getBuiltinModule("node:zlib")
  const { BROTLI_OPERATION_FLUSH, Z_SYNC_FLUSH, ZSTD_e_flush } = zlib.constants
  const [decompress, finishFlush] =
    name === "br"
      ? [zlib.brotliDecompressSync, BROTLI_OPERATION_FLUSH]
      : name === "zstd"
        ? [zlib.zstdDecompressSync, ZSTD_e_flush]
        : [zlib.unzipSync, Z_SYNC_FLUSH]
  let error: Error | null = null
  for (let end = body.length; end > 0;) {
    try {
      const options = { maxOutputLength: bytesMax, ...(error !== null && { finishFlush }) }
      const plain: Uint8Array = decompress(body.subarray(0, end), options)
      return { body: plain, error }
    } catch (failure) {
      const code = errorCodeOrNull(failure)
      if (code === "ERR_BUFFER_TOO_LARGE") [end, error] = [end >> 1, errorWithCode("TOO_LARGE")]
      else if (code === "Z_BUF_ERROR" && error === null) error = failure as Error
      else break
    }
  }
  return { body, error: null }
}
