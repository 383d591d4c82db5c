/**
 * Encodes a token exchange for the refresh worker's journal. The decoder is in another file
 * (`exchange.ts`), so that the refresh worker's process doesn't have to load its schemas. The bytes
 * contain tokens, so callers encrypt them before they write them.
 */

import type { Exchange } from "../../core/oauth/types.ts"
import { pack } from "./pack.ts"

/**
 * The limit is much higher than for a frame. Even a very long answer of a server must fit, because
 * the new tokens are lost with the response.
 */
export const EXCHANGE_BYTES_MAX = 4_194_304

/**
 * Packs an exchange. Unlike an entry, it isn't checked first, because new tokens must be kept
 * whatever else the response contains.
 *
 * @throws FrameError `too-long` if it is longer than 4 MiB.
 */
export function encodeExchange(value: Exchange): Uint8Array {
  return pack(value, EXCHANGE_BYTES_MAX)
}
