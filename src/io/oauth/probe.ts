/**
 * Examines an authorization server for `quorate doctor`: whether it can be reached, its endpoints,
 * and its clock. It only sends requests that change nothing: for the server's metadata, and a HEAD
 * request to the token endpoint.
 */

import { type ClockOffset, clockOffsetOf } from "../../core/oauth/answers/headers.ts"
import { QuorateError } from "../../core/base/errors.ts"
import { quoteUrl } from "../../core/base/shown-url.ts"
import type {
  Exchange,
  ProbeResponse,
  ProviderSettings,
  RequestFormat,
} from "../../core/oauth/types.ts"
import { errorCodeFor, discover, hintForErrorCode, type ServerMetadata } from "./metadata.ts"
import { withConnectionHint } from "../http/proxy.ts"
import { sendProbe } from "./try-connection.ts"

interface ServerReport {
  /** Null if the server has no metadata, and the token endpoint was configured instead. */
  readonly metadata: ServerMetadata | null
  readonly tokenEndpoint: string
  /** Null if no response contained the time. */
  readonly clock: ClockOffset | null
  /** The status with which the token endpoint responds to a resend's probe, or why it doesn't. */
  readonly probe: number | QuorateError
}

/**
 * @throws QuorateError `DISCOVERY_FAILED` if the server can't be reached, or doesn't say where its
 *   token endpoint is.
 */
export async function probeServer(
  settings: Pick<ProviderSettings, "issuer" | "tokenEndpoint">,
  timeoutMs: number,
  format?: RequestFormat,
): Promise<ServerReport> {
  const { issuer, tokenEndpoint } = settings
  let clock: ClockOffset | null = null
  const seen = (response: Response, startedAtMs: number): void => {
    clock = clockOffsetFromResponse(response, startedAtMs) ?? clock
  }
  const send = async (url: string): Promise<ServerReport["probe"]> => {
    const startedAtMs = Date.now()
    try {
      const response = await sendProbe(url, AbortSignal.timeout(timeoutMs), format)
      clock = clockOffsetOf(exchangeOf(response, startedAtMs)) ?? clock
      return response.status
    } catch (error) {
      return unreachableError(url, error)
    }
  }
  if (tokenEndpoint === null) {
    const metadata = await discover(issuer ?? "", { format, timeoutMs, seen })
    const probe = await send(metadata.tokenEndpoint)
    return { clock, metadata, probe, tokenEndpoint: metadata.tokenEndpoint }
  }
  const probe = await send(tokenEndpoint)
  if (typeof probe !== "number") throw probe
  // Ignore missing metadata, because that may be the reason why the token endpoint was configured.
  const metadata =
    issuer === null ? null : await discover(issuer, { format, timeoutMs }).catch(() => null)
  return { clock, metadata, probe, tokenEndpoint }
}

function unreachableError(tokenEndpoint: string, error: unknown): QuorateError {
  const code = errorCodeFor(error)
  const message = `the token endpoint ${quoteUrl(tokenEndpoint)} cannot be reached (${code})`
  const hint = hintForErrorCode(code) ?? withConnectionHint("Check the network.", code)
  return new QuorateError("DISCOVERY_FAILED", "retryable", message, { hint, statusCause: code })
}

/**
 * Returns the difference between the server's clock and this machine's clock, based on the response
 * to a request that was sent at `startedAtMs`.
 */
export function clockOffsetFromResponse(
  response: Response,
  startedAtMs: number,
): ClockOffset | null {
  return clockOffsetOf(exchangeOf(response, startedAtMs))
}

function exchangeOf({ headers, status }: ProbeResponse | Response, startedAtMs: number): Exchange {
  return {
    startedAtMs,
    finishedAtMs: Date.now(),
    connected: true,
    bodySent: true,
    response: { status, headers: [...headers], body: new Uint8Array(), complete: true },
    failure: null,
  }
}

/**
 * Asks a server for its time, with requests that change nothing.
 *
 * @returns an exchange that tells the time. Null if there was none within `timeoutMs`.
 */
export async function requestServerTime(
  { issuer, tokenEndpoint }: Pick<ProviderSettings, "issuer" | "tokenEndpoint">,
  timeoutMs: number,
  format?: RequestFormat,
): Promise<Exchange | null> {
  const signal = AbortSignal.timeout(timeoutMs)
  let found: Exchange | null = null
  const seen = (response: ProbeResponse | Response, startedAtMs: number): void => {
    const exchange = exchangeOf(response, startedAtMs)
    if (clockOffsetOf(exchange) !== null) found = exchange
  }
  const discovery = issuer === null ? null : discover(issuer, { format, timeoutMs, seen })
  const metadata = await discovery?.catch(() => null)
  const endpoint = tokenEndpoint ?? metadata?.tokenEndpoint
  // The metadata may come from a cache, and then it says nothing about the time.
  if (found !== null || endpoint === undefined || signal.aborted) return found
  const startedAtMs = Date.now()
  const answer = await sendProbe(endpoint, signal, format).catch(() => null)
  if (answer !== null) seen(answer, startedAtMs)
  return found
}
