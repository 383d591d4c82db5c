/** Finds out whether a refresh request could reach its endpoint, and sends no secret to it. */

import type { CauseCode, ProbeResponse, RequestFormat } from "../../core/oauth/types.ts"
import { sendSmallRequest } from "../http/small-request.ts"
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

/**
 * Sends `HEAD` (RFC 9110 §9.3.2). A gateway may need the provider's headers to find its server, but
 * `Authorization` can hold the client's secret.
 *
 * @throws the connection's error, or the signal's reason.
 */
export async function sendProbe(
  url: string,
  signal: AbortSignal,
  { headers: given = [] }: RequestFormat = {},
): Promise<ProbeResponse> {
  const sent = Object.fromEntries(given.filter(([name]) => name.toLowerCase() !== "authorization"))
  const { headers, status } = await sendSmallRequest(url, sent, signal, { method: "HEAD" })
  return { status, headers: [...headers] }
}
