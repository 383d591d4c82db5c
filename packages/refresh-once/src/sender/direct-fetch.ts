/**
 * The HTTP client of `refreshFile`. Unlike `fetch`, it takes a proxy, also trusts the system's
 * certificate authorities, and checks the certificate whatever the environment says.
 */

import type { ReceivedResponse } from "../../../../src/io/http/read-response.ts"
import { decompressBody } from "../../../../src/io/http/unpack.ts"
import { RESPONSE_BYTES_MAX } from "../shared/exchange.ts"
import type { Fetch } from "../shared/types.ts"
import { sendOnOwnConnection } from "./connect.ts"

/**
 * Follows one redirect that keeps the method and the origin, such as from `/token/` to `/token`.
 */
export function withSameOriginRedirect(fetch: Fetch): Fetch {
  return async (url, init) => {
    const manual = { ...init, redirect: "manual" } as const
    const response = await fetch(url, manual)
    const statuses = init.method === "GET" ? [301, 302, 307, 308] : [307, 308]
    const location = statuses.includes(response.status) ? response.headers.get("location") : null
    const target = location === null ? null : new URL(location, url)
    if (target?.origin !== new URL(url).origin) return response
    void response.body?.cancel().catch(() => {})
    return fetch(target.href, manual)
  }
}

/** Returns a `fetch` that follows no redirect. */
export function directFetch(proxy: string | null): Fetch {
  return async (url, { body, headers: given, method, signal }) => {
    const headers = {
      accept: "*/*",
      "user-agent": "node",
      ...(given as Record<string, string>),
      "accept-encoding": "identity",
      connection: "close",
    }
    const request = { body, headers, method, signal }
    return responseOf(await sendOnOwnConnection(new URL(url), request, { proxy }))
  }
}

function responseOf({ body, error, headers, status }: ReceivedResponse): Response {
  const all = new Headers(headers as [string, string][])
  const plain = decompressBody(body, all.get("content-encoding") ?? "", RESPONSE_BYTES_MAX)
  const stream = [204, 205, 304].includes(status)
    ? null
    : bodyStream([plain.body], error ?? plain.error)
  return new Response(stream, { status, headers: all })
}

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>

/** Returns a stream that fails only after its reader has got every chunk. */
export function bodyStream(chunks: Chunks, error: Error | null): ReadableStream<Uint8Array> {
  const source = (async function* () {
    yield* chunks
    if (error) throw error
  })()
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const { done, value } = await source.next()
        if (done) controller.close()
        else controller.enqueue(value)
      },
      cancel: () => void source.return(),
    },
    { highWaterMark: 0 },
  )
}
