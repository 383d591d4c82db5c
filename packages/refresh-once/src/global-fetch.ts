/**
 * Finds the global `fetch` for a `refreshOnce()` that was given none.
 *
 * A test may replace the global `fetch` later, and requests must then go to its mock. But after
 * `globalThis.fetch = refreshOnce()`, a later replacement is a wrapper around that one, such as a
 * tracer. Calling the wrapper would never end, so `afterLoop` notices the first request that comes
 * back. The global itself is left alone, because `mock.method` of `node:test` rejects an accessor.
 */

import { AsyncLocalStorage } from "node:async_hooks"

type Fetch = typeof globalThis.fetch

/** The functions that were, or are wrapped by, the global `fetch`. */
const installed = new WeakSet<Fetch>()
/** The function that has called a replaced global `fetch`, in the current chain of calls. */
const caller = new AsyncLocalStorage<Fetch>()

export interface GlobalFetch {
  /** Returns the function to send with. */
  readonly current: () => Fetch
  /** Sends a request with that function. */
  readonly send: Fetch
  /** Returns the original `fetch` if the current call has come back from `send`. */
  readonly afterLoop: () => Fetch | undefined
}

/** @param own returns the function that `refreshOnce` gives to the application. */
export function globalFetch(own: () => Fetch): GlobalFetch {
  const original = globalThis.fetch
  const current = (): Fetch => {
    if (globalThis.fetch === own()) installed.add(own())
    return installed.has(own()) ? original : globalThis.fetch
  }
  return {
    current,
    send(...call) {
      const fetch = current()
      return fetch === original ? fetch(...call) : caller.run(own(), fetch, ...call)
    },
    afterLoop() {
      if (caller.getStore() !== own()) return undefined
      installed.add(own())
      return original
    },
  }
}
