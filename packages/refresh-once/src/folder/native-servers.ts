/**
 * Reports the requests of `Bun.serve` and `Deno.serve`. Neither publishes them on a diagnostics
 * channel, so both functions are wrapped, and with them the handlers that they are given.
 */

import { tryOrNull } from "../../../../src/core/base/errors.ts"

/** What decides whether a request is a login's redirect to a local tool. */
export interface RequestFacts {
  readonly method: string | undefined
  readonly url: string
  /** The `Host` header, and the address of one end of the connection. */
  readonly hosts: readonly (string | null | undefined)[]
  readonly hasCredentials: boolean
  readonly isListening: () => boolean
}

/** The second argument of a handler: Bun's server, or Deno's description of the connection. */
interface Connection {
  readonly requestIP?: (request: Request) => { readonly address: string } | null
  readonly remoteAddr?: { readonly hostname?: string }
}

/** Bun sets `port` to 0 when it stops listening. */
interface NativeServer {
  readonly port?: number
  readonly finished?: Promise<void>
  readonly reload?: Serve
}

type Serve = (...args: unknown[]) => NativeServer
type Around = (request: RequestFacts | null, handle: () => unknown) => unknown

/** The options that hold handlers. */
const HANDLERS: ReadonlySet<unknown> = new Set(["fetch", "handler", "routes"])

/** @param around calls each handler. It gets null if the request can't be read. */
export function wrapNativeServers(around: Around): void {
  const { Bun, Deno } = globalThis as { Bun?: { serve?: Serve }; Deno?: { serve?: Serve } }
  const runtime = Bun ?? Deno
  const serve = runtime?.serve
  if (runtime === undefined || serve === undefined) return
  const wrapped: Serve = (...args) => {
    let isFinished = false
    const isListening = (): boolean => !isFinished && server.port !== 0
    const wrap = (handlers: unknown): unknown => wrapHandlers(handlers, around, isListening)
    const wrapAll = (given: unknown[]): unknown[] => given.map((one) => wrapArgument(one, wrap))
    const server = serve(...wrapAll(args))
    // Bun's `reload` replaces the handlers. Elysia calls it in every `listen`.
    const reload = server.reload?.bind(server)
    const value: Serve | undefined = reload && ((...given) => reload(...wrapAll(given)))
    if (value)
      Reflect.defineProperty(server, "reload", { value, configurable: true, writable: true })
    server.finished?.then(() => (isFinished = true)).catch(() => {})
    return server
  }
  Reflect.set(runtime, "serve", wrapped)
}

/** The options may be the application itself, whose getters must run on the original. */
function wrapArgument(given: unknown, wrap: (handlers: unknown) => unknown): unknown {
  if (typeof given !== "object" || given === null) return wrap(given)
  const get = (_: object, name: string | symbol): unknown =>
    HANDLERS.has(name) ? wrap(Reflect.get(given, name)) : Reflect.get(given, name)
  return new Proxy({ ...given }, { get })
}

/** @param given a handler, or Bun's table of them by path and method. */
function wrapHandlers(given: unknown, around: Around, isListening: () => boolean): unknown {
  if (typeof given === "function")
    // Deno passes only the arguments that a handler declares.
    return function (this: unknown, request: Request, connection: Connection, ...more: unknown[]) {
      const facts = tryOrNull(() => factsOf(request, connection, isListening))
      return around(facts, () => Reflect.apply(given, this, [request, connection, ...more]))
    }
  if (!given || ![Object.prototype, null].includes(Object.getPrototypeOf(given))) return given
  const entries = Object.entries(given)
  return Object.fromEntries(
    entries.map(([at, one]) => [at, wrapHandlers(one, around, isListening)]),
  )
}

function factsOf(
  request: Request,
  connection: Connection,
  isListening: () => boolean,
): RequestFacts {
  const { headers, method, url } = request
  const peer = connection.requestIP?.(request)?.address ?? connection.remoteAddr?.hostname
  const hasCredentials = headers.has("cookie") || headers.has("authorization")
  return { method, url, hosts: [headers.get("host"), peer], hasCredentials, isListening }
}
