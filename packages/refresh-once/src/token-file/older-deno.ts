/** Before 2.7.13, Deno's `node:http` can't use a given socket, so `directFetch` hangs. */

import type { Fetch } from "../shared/types.ts"

interface DenoGlobal {
  readonly version: { readonly deno: string }
  createHttpClient(options: { readonly proxy: { readonly url: string } }): object
}

/** Returns Deno's own `fetch`, through this proxy. Null in any other runtime or version. */
export function fetchOfOlderDeno(proxy: string | null): Fetch | null {
  const { Deno: deno } = globalThis as { Deno?: DenoGlobal }
  if (!deno || deno.version.deno.localeCompare("2.7.13", "en", { numeric: true }) >= 0) return null
  return async (url, init) => {
    const isProxied = proxy && url.startsWith("https:")
    const client = isProxied ? deno.createHttpClient({ proxy: { url: proxy } }) : undefined
    return fetch(url, { ...init, client } as RequestInit)
  }
}
