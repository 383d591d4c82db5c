/**
 * The HTTP client of `refreshOnce` in the sender. Node's `fetch` builds the request, follows
 * redirects and decompresses, as it would in the application. Its own parser would drop a response
 * with long or malformed headers, so a dispatcher sends on a connection of this package.
 *
 * What that connection can't do is left to Node, always before a byte of the request has left.
 */

import type { ReceivedResponse } from "../../../../src/io/http/read-response.ts"
import type { Fetch } from "../shared/types.ts"
import { sendOnOwnConnection } from "./connect.ts"
import { bodyStream } from "./direct-fetch.ts"
import { type Dispatched, type Handler, knownHandler, proxyOfFetch } from "./undici.ts"

export const tolerantFetch: Fetch = async (url, init) =>
  (await fetchWithDispatcher(url, init)) ?? plainFetch(url, init)

/** Resolves with null if this `fetch` has an unknown handler. Nothing was sent then. */
function fetchWithDispatcher(url: string, init: RequestInit): Promise<Response | null> {
  const { signal } = init
  // If `fetch` were aborted or got an error, it would drop the part of a body that has arrived.
  const abort = new AbortController()
  let bodyError: Error | null = null
  let requests = 0
  const send = async (request: Dispatched, handler: Handler): Promise<void> => {
    const chunks: Uint8Array[] = []
    for await (const chunk of request.body ?? []) chunks.push(chunk)
    const response = await sendIfSupported(request, Buffer.concat(chunks), handler, signal)
    bodyError = response?.error ?? null
    if (response !== null) return handler.respond(response)
    signal?.throwIfAborted()
    signal?.addEventListener("abort", () => abort.abort(signal.reason))
    handler.passOn({ ...request, body: request.body && replay(chunks) })
  }
  const withBodyError = (response: Response): Response =>
    bodyError === null || response.body === null
      ? response
      : Object.defineProperty(response, "body", { value: bodyStream(response.body, bodyError) })
  return new Promise((resolve, reject) => {
    const dispatch = (request: Dispatched, given: object): void => {
      requests += 1
      const handler = knownHandler(given)
      if (handler !== null) send(request, handler).catch(handler.fail)
      else if (requests === 1) resolve(null)
      else reject(new Error("the redirect cannot be followed"))
    }
    fetch(url, { ...init, signal: abort.signal, dispatcher: { dispatch } } as object)
      .then(withBodyError)
      .then(resolve, (error: Error) => reject(requests > 1 ? asSent(error) : error))
  })
}

/**
 * Returns null if the route needs more than HTTP/1.1, directly or in a tunnel: SOCKS, a proxy that
 * forwards `http:`, or HTTP/2. Nothing was sent then.
 */
async function sendIfSupported(
  { headers: given, method, origin, path }: Dispatched,
  body: Buffer,
  { forwardsPlainHttp }: Handler,
  signal: RequestInit["signal"],
): Promise<ReceivedResponse | null> {
  const target = new URL(origin + path)
  const proxy = proxyOfFetch(target)
  const isForwarded = forwardsPlainHttp && target.protocol === "http:"
  if (proxy !== null && (isForwarded || !/^https?:/i.test(proxy))) return null
  const headers = { ...given, connection: "close", host: target.host }
  const request = { body, headers, method, signal }
  return sendOnOwnConnection(target, request, { isLikeFetch: true, proxy }).catch(
    (error: NodeJS.ErrnoException & { readonly isUnsent?: true }) => {
      // The server has rejected HTTP/1.1 in the TLS handshake (RFC 7301 §3.2).
      if (error.isUnsent && error.code?.endsWith("NO_APPLICATION_PROTOCOL")) return null
      throw error.isUnsent ? error : asSent(error)
    },
  )
}

/** Unlike a buffer, this is a body that undici can't send twice. */
async function* replay(chunks: readonly Uint8Array[]): AsyncIterable<Uint8Array> {
  yield* chunks
}

async function plainFetch(url: string, init: RequestInit): Promise<Response> {
  const { subscribe, unsubscribe } = await import("node:diagnostics_channel")
  let hasResponse = false
  const onResponse = (message: unknown): void => {
    hasResponse ||= (message as { request?: Dispatched }).request?.method !== "CONNECT"
  }
  subscribe("undici:request:headers", onResponse)
  try {
    return await fetch(url, init)
  } catch (error) {
    throw hasResponse ? asSent(error as Error) : error
  } finally {
    unsubscribe("undici:request:headers", onResponse)
  }
}

/** A server may have seen the request whatever the code says, as when a redirect has failed. */
function asSent(error: Error): Error {
  Object.assign(error.cause ?? error, { isUnsent: false })
  return error
}
