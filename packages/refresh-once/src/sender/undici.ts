/** What this package knows of undici, the library behind Node's `fetch`. */

import type { ReceivedResponse } from "../../../../src/io/http/read-response.ts"

/** What `fetch` passes to a dispatcher, for a request and for each of its redirects. */
export interface Dispatched {
  readonly origin: string
  readonly path: string
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: AsyncIterable<Uint8Array> | null
}

interface Dispatcher {
  dispatch(request: Dispatched, handler: object): unknown
}

/** The handler of `fetch` up to undici 7 (Node 25). */
interface HandlerV1 {
  onHeaders(status: number, raw: Buffer[], resume: () => void, statusText: string): void
  onData(chunk: Buffer): void
  onComplete(): void
  onError(error: Error): void
}

/** The handler of `fetch` in undici 8. */
interface HandlerV2 {
  onResponseStart(controller: object, status: number, headers: object, statusText: string): void
  onResponseData(controller: object, chunk: Buffer): void
  onResponseEnd(): void
  onResponseError(controller: object, error: Error): void
}

/** The ways to complete one request of `fetch`. */
export interface Handler {
  /** True if this `fetch` sends `http:` to a proxy without a tunnel. */
  readonly forwardsPlainHttp: boolean
  readonly respond: (response: ReceivedResponse) => void
  readonly fail: (error: Error) => void
  /** Leaves the request to the dispatcher that a plain `fetch` uses. */
  readonly passOn: (request: Dispatched) => void
}

/** Returns null unless `handler` has all methods of a known version. */
export function knownHandler(handler: object): Handler | null {
  const passOnTo = (version: number): Handler["passOn"] => {
    const name = Symbol.for(`undici.globalDispatcher.${version}`)
    return (request) => (Reflect.get(globalThis, name) as Dispatcher).dispatch(request, handler)
  }
  if (has<HandlerV1>(handler, "onHeaders", "onData", "onComplete", "onError"))
    return {
      forwardsPlainHttp: false,
      respond({ body, headers, status, statusText }) {
        handler.onHeaders(status, rawHeadersOf(headers), ignore, statusText)
        handler.onData(body)
        handler.onComplete()
      },
      fail: (error) => handler.onError(error),
      passOn: passOnTo(1),
    }
  if (
    has<HandlerV2>(handler, "onResponseStart", "onResponseData", "onResponseEnd", "onResponseError")
  )
    return {
      forwardsPlainHttp: true,
      respond({ body, headers, status, statusText }) {
        const rawHeaders = rawHeadersOf(headers)
        const controller = { rawHeaders, abort: ignore, pause: ignore, resume: ignore }
        handler.onResponseStart(controller, status, Object.fromEntries(headers), statusText)
        if (body.length > 0) handler.onResponseData(controller, body)
        handler.onResponseEnd()
      },
      fail: (error) => handler.onResponseError({}, error),
      passOn: passOnTo(2),
    }
  return null
}

function has<Methods extends object>(
  handler: object,
  ...names: readonly (keyof Methods)[]
): handler is Methods {
  return names.every((name) => typeof Reflect.get(handler, name) === "function")
}

function rawHeadersOf(headers: ReceivedResponse["headers"]): Buffer[] {
  return headers.flat().map((text) => Buffer.from(text, "latin1"))
}

function ignore(): void {}

/**
 * Returns the proxy that Node's `fetch` would use. Its rules differ from those of `proxyOf`:
 * `HTTP_PROXY` counts too, and a name in `NO_PROXY` covers its subdomains.
 */
export function proxyOfFetch({ hostname, port, protocol }: URL): string | null {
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
