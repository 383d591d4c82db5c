/**
 * The HTTP client of `refreshOnce` in the sender. Node's `fetch` builds the request, follows
 * redirects and decompresses, as it would in the application. Its own parser would drop a response
 * with long or malformed headers, so a dispatcher sends on a connection of this package.
 */

import type { ReceivedResponse } from "../../../../src/io/http/read-response.ts"
import type { Fetch } from "../shared/types.ts"
import { sendOnOwnConnection } from "./connect.ts"
import { bodyStream } from "./direct-fetch.ts"

/** What `fetch` passes to an undici dispatcher. */
interface Dispatched {
  readonly origin: string
  readonly path: string
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: AsyncIterable<Uint8Array> | null
}

/** Up to undici 7 (Node 25), `fetch` has the first four methods. Since then it has the others. */
interface Handler {
  onHeaders?(status: number, raw: Buffer[], resume: () => void, statusText: string): void
  onData?(chunk: Buffer): void
  onComplete?(): void
  onError?(error: Error): void
  onResponseStart?(controller: object, status: number, headers: object, statusText: string): void
  onResponseData?(controller: object, chunk: Buffer): void
  onResponseEnd?(): void
  onResponseError?(controller: object, error: Error): void
}

export const tolerantFetch: Fetch = async (url, { signal, ...init }) => {
  let last: ReceivedResponse | undefined
  const send = async ({
    body,
    headers,
    method,
    origin,
    path,
  }: Dispatched): Promise<ReceivedResponse> => {
    const chunks: Uint8Array[] = []
    for await (const chunk of body ?? []) chunks.push(chunk)
    const target = new URL(origin + path)
    const all = { ...headers, connection: "close", host: target.host }
    const request = { body: Buffer.concat(chunks), headers: all, method, signal }
    last = await sendOnOwnConnection(target, request, {
      isLikeFetch: true,
      proxy: proxyOfFetch(target),
    })
    return last
  }
  const dispatch = (request: Dispatched, handler: Handler): void => {
    send(request)
      .then((response) => deliver(response, handler))
      .catch((error: Error & { isUnsent?: boolean }) => {
        // After a redirect, a server has seen the request.
        error.isUnsent = error.isUnsent === true && last === undefined
        handler.onError?.(error)
        handler.onResponseError?.({}, error)
      })
  }
  const response = await fetch(url, { ...init, dispatcher: { dispatch } } as object)
  if (!last?.error || response.body === null) return response
  // If `fetch` got the error, it would drop the part that has arrived.
  return Object.defineProperty(response, "body", { value: bodyStream(response.body, last.error) })
}

function deliver({ body, headers, status, statusText }: ReceivedResponse, handler: Handler): void {
  const rawHeaders = headers.flat().map((text) => Buffer.from(text, "latin1"))
  const ignore = (): void => {}
  const controller = { rawHeaders, abort: ignore, pause: ignore, resume: ignore }
  handler.onHeaders?.(status, rawHeaders, ignore, statusText)
  handler.onData?.(body)
  handler.onComplete?.()
  handler.onResponseStart?.(controller, status, {}, statusText)
  if (body.length > 0) handler.onResponseData?.(controller, body)
  handler.onResponseEnd?.()
}

/**
 * Returns the proxy that Node's `fetch` would use. Its rules differ from those of `proxyOf`:
 * `HTTP_PROXY` counts too, and a name in `NO_PROXY` covers its subdomains.
 */
function proxyOfFetch({ hostname, port, protocol }: URL): string | null {
  const isUsed = Object.getOwnPropertySymbols(globalThis).some(
    (name) =>
      (Reflect.get(globalThis, name) as object | undefined)?.constructor?.name ===
      "EnvHttpProxyAgent",
  )
  const variable = (name: string): string =>
    process.env[name] ?? process.env[name.toUpperCase()] ?? ""
  const isSecure = protocol === "https:"
  const names = [
    hostname,
    `${hostname}:${port || (isSecure ? 443 : 80)}`,
    hostname.replace(/^\[|\]$/g, ""),
  ]
  const isExcepted = variable("no_proxy")
    .toLowerCase()
    .split(/[\s,]/)
    .filter(Boolean)
    .some(
      (one) =>
        one === "*" || names.some((name) => `.${name}`.endsWith(`.${one.replace(/^\*?\./, "")}`)),
    )
  if (!isUsed || isExcepted) return null
  return (isSecure && variable("https_proxy")) || variable("http_proxy") || null
}
