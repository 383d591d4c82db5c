/** Finds out whether a refresh request could reach its endpoint, and sends nothing to it. */

import type { CauseCode } from "../../core/oauth/types.ts"
import { sendExchange } from "./exchange.ts"

/**
 * Connects like a request, through the same proxy and with as much time, and stops before its first
 * byte.
 *
 * @returns why that failed, or null.
 */
export async function tryConnection(url: string, signal: AbortSignal): Promise<CauseCode | null> {
  const options = { claim: () => false, signal }
  const { connected, failure } = await sendExchange({ url, headers: [], body: "" }, options)
  return connected ? null : (failure?.code ?? "UNKNOWN")
}
