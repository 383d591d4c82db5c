/**
 * Sends one small HTTP request. Everything except the refresh itself uses this: metadata, logins,
 * requests to AWS. The length of the response is limited, and the server needs a valid certificate
 * even if the environment turns that check off.
 *
 * This is not `fetch`, because these requests need the same proxy and certificate authorities as a
 * refresh, and `fetch` has no options for them.
 */

import type { AgentOptions, IncomingMessage } from "node:http"

import { isLoopback } from "../../core/oauth/loopback.ts"
import { waitForResponse, readBodyWithLimit, errorWithCode } from "./answer.ts"
import { addSystemAuthorities, authorities } from "./authorities.ts"
import { headersOf } from "./headers.ts"
import { proxyOf } from "./proxy.ts"
import { dial, parseTarget } from "./target.ts"
import { decompressBody } from "./unpack.ts"
import { codeThroughProxy } from "./tunnel.ts"
import { errorCodeOrNull } from "../../core/base/errors.ts"

const BYTES_MAX = 262_144
const HEADER_BYTES_MAX = 524_288
const SILENCE_MS = 120_000
const JSON_TYPE = "application/json"

export interface RequestContent {
  /** @defaultValue "GET", or "POST" if there is a form or JSON */
  readonly method?: "HEAD" | undefined
  readonly form?: URLSearchParams | undefined
  /** A JSON text. */
  readonly json?: string | undefined
  /** Sends these bytes with PUT. */
  readonly put?: Uint8Array | undefined
  /** The longest response, in bytes. @defaultValue 262,144 */
  readonly bytesMax?: number | undefined
  /**
   * True if the request may use the proxy that the application has set for its own requests, even
   * without TLS. This only matters if `proxyOf` returns no proxy for the URL.
   */
  readonly proxied?: boolean | undefined
}

/**
 * Sends the request and returns the response. Doesn't follow redirects.
 *
 * @throws the connection's error, which has a `code`, or the signal's reason if the signal is
 *   aborted. Through a proxy, a timeout or a broken connection has a code `PROXY_...`.
 */
export async function sendSmallRequest(
  url: string,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal | undefined,
  { bytesMax = BYTES_MAX, form, json, method, proxied = false, put }: RequestContent = {},
): Promise<Response> {
  const { Agent, request } = process.getBuiltinModule(
    url.startsWith("https:") ? "node:https" : "node:http",
  )
  const proxyEnv = proxied ? applicationProxy(url) : undefined
  const proxy = proxyOf(url)
  const target = proxy === null ? null : parseTarget(url)
  const body = json ?? form?.toString()
  const type = json === undefined ? "application/x-www-form-urlencoded;charset=UTF-8" : JSON_TYPE
  const sendRequest = (): Promise<IncomingMessage> => {
    const sent = request(url, {
      method: put === undefined ? (method ?? (body === undefined ? "GET" : "POST")) : "PUT",
      // Don't use the global agent itself: options that an application has set there would override
      // the ones here.
      ...(target === null || typeof target === "string"
        ? { agent: proxyEnv === undefined ? false : new Agent({ proxyEnv }) }
        : { createConnection: () => dial(target, proxy) }),
      headers: {
        ...(body !== undefined && { "content-type": type }),
        ...headers,
        "accept-encoding": "identity",
      },
      maxHeaderSize: HEADER_BYTES_MAX,
      timeout: SILENCE_MS,
      ...(signal && { signal }),
      // Set explicitly, as in target.ts, so that no environment variable can turn the check off. A
      // forged server would receive a code or a token, or could name another token endpoint.
      rejectUnauthorized: true,
      ca: authorities(),
    })
    sent.once("timeout", () => sent.destroy(errorWithCode("ETIMEDOUT")))
    // Node loads all of `fetch` for the first `Response` of a process. Do that while the server is
    // working.
    sent.once("finish", () => void globalThis.Response)
    const answer = waitForResponse(sent)
    sent.end(put ?? body)
    return answer
  }
  try {
    const incoming = await sendRequest().catch((error: unknown) => {
      // Try again if the system's store may know the server's authority. The handshake failed, so
      // no byte of the request has been sent.
      if (signal?.aborted === true || !addSystemAuthorities(error)) throw error
      return sendRequest()
    })
    const { statusCode: status = 0 } = incoming
    const packed = new Uint8Array(await readBodyWithLimit(incoming, bytesMax))
    const coding = incoming.headers["content-encoding"]
    const plain =
      coding === undefined ? packed : (decompressBody(packed, coding, bytesMax) ?? packed)
    if (plain === "too-large") throw errorWithCode("TOO_LARGE")
    const headers = headersOf(incoming).map(([name, value]): [string, string] => [name, value])
    return new Response(plain.length === 0 ? null : plain, { status, headers })
  } catch (error) {
    const failure: unknown = signal?.aborted === true ? signal.reason : error
    const isLate = failure instanceof Error && failure.name === "TimeoutError"
    const code = isLate ? "TIMEOUT" : (errorCodeOrNull(failure) ?? "")
    const reported = usesProxy(url, { proxied }) ? codeThroughProxy(code) : code
    throw reported === code ? failure : errorWithCode(reported)
  }
}

export function usesProxy(url: string, { proxied = false }: RequestContent): boolean {
  const own = proxied ? applicationProxy(url) : undefined
  // `proxyOf` has already read the process's variables, with their exceptions.
  return proxyOf(url) !== null || (own !== undefined && own !== process.env)
}

/** Returns the proxy variables of Node's global agent. */
function applicationProxy(url: string): AgentOptions["proxyEnv"] {
  const { hostname, protocol } = new URL(url)
  const { globalAgent } = process.getBuiltinModule(
    protocol === "https:" ? "node:https" : "node:http",
  )
  const { options } = globalAgent as { readonly options?: AgentOptions }
  return isLoopback(hostname) ? undefined : options?.proxyEnv
}
