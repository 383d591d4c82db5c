/**
 * Finds the global `fetch` for a `refreshOnce()` that was given none.
 *
 * A test may replace the global `fetch` later, and requests must then go to its mock. But after
 * `globalThis.fetch = refreshOnce()`, a later replacement is a wrapper around that one, such as a
 * tracer, which must not get the request a second time. The assignment can't be observed, because
 * `mock.method` of `node:test` rejects an accessor. So a wrapper is recognized when it calls.
 */

import { AsyncLocalStorage } from "node:async_hooks"

type Fetch = typeof globalThis.fetch

/** The property by which the result of `refreshOnce` refers to itself. */
export const SELF: unique symbol = Symbol("refresh-once")
/** The functions that were, or are wrapped by, the global `fetch`. */
const installed = new WeakSet<Fetch>()
/** The function that has called a replaced global `fetch`, in the current chain of calls. */
const caller = new AsyncLocalStorage<Fetch>()

export interface GlobalFetch {
  /** Returns the function to send with. */
  readonly current: () => Fetch
  /** Sends a request with that function. */
  readonly send: Fetch
  /**
   * Must begin each call of the application. Returns the original `fetch` if the call has come back
   * from `send`, through a wrapper that wasn't recognized.
   */
  readonly enter: () => Fetch | undefined
}

/** @param own returns the function that `refreshOnce` gives to the application. */
export function globalFetch(own: () => Fetch): GlobalFetch {
  const original = globalThis.fetch
  const current = (): Fetch => {
    // A `Proxy` passes the property on.
    if (Reflect.get(Object(globalThis.fetch) as object, SELF) === own()) installed.add(own())
    return installed.has(own()) ? original : globalThis.fetch
  }
  return {
    current,
    send(...call) {
      const fetch = current()
      return fetch === original ? fetch(...call) : caller.run(own(), fetch, ...call)
    },
    enter() {
      const isLoop = caller.getStore() === own()
      if (isLoop || (current() !== original && isOnStack(globalThis.fetch))) installed.add(own())
      return isLoop ? original : undefined
    },
  }
}

/**
 * True if the function is among the callers. `captureStackTrace` omits a given function and the
 * frames above it. It omits all frames if that isn't running, and none if it is bound or a `Proxy`.
 */
function isOnStack(fetch: Fetch): boolean {
  const stacks = [fetch, undefined, () => {}].map((top) => {
    const trace: { stack?: unknown } = {}
    Error.captureStackTrace(trace, top)
    return String(trace.stack)
  })
  return new Set(stacks).size === stacks.length
}
