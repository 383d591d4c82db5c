/** What the entry points for browsers and edge runtimes have in common. */

import type { AnyFetch, RefreshOnceOptions } from "./types.ts"

export type Arguments = [
  first?: AnyFetch | RefreshOnceOptions | undefined,
  second?: RefreshOnceOptions,
]

interface Parsed {
  /** The caller's own, or the global one as it is now: the result may replace it. */
  readonly fetch: typeof globalThis.fetch
  readonly hasOwnFetch: boolean
  readonly options: RefreshOnceOptions
}

export function parseArguments([first, second]: Arguments): Parsed {
  const hasOwnFetch = typeof first === "function"
  return {
    fetch: ((hasOwnFetch ? first : fetch) as typeof fetch).bind(globalThis),
    hasOwnFetch,
    options: (hasOwnFetch ? second : (first ?? second)) ?? {},
  }
}

const warned = /* @__PURE__ */ new Set<string>()

export function warnOnce(message: string): void {
  // oxlint-disable-next-line no-console -- these runtimes have no other place for warnings
  if (!warned.has(message)) console.warn(`refreshOnce: ${message}`)
  warned.add(message)
}
