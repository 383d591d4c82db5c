/**
 * `quorate/fetch` makes the refresh of any OAuth library safe between the processes of a machine.
 * It loads none of its files late, because the package may be replaced under a running program.
 */

import { folderPlatform } from "./folder/platform.ts"
import { forgetInFolder } from "./folder/storage.ts"
import { globalFetch } from "./global-fetch.ts"
import { wrapFetch } from "./shared/wrap-fetch.ts"
import type { AnyFetch, RefreshOnceOptions } from "./types.ts"

export type * from "./types.ts"

/**
 * Returns a `fetch` for an OAuth library. All requests pass through it untouched, except those that
 * refresh a token. Of the processes that refresh the same login, one sends the request, and all get
 * its response.
 */
export function refreshOnce(options?: RefreshOnceOptions): typeof globalThis.fetch
/** @param fetch sends the requests. @defaultValue the global `fetch` */
export function refreshOnce(fetch?: AnyFetch, options?: RefreshOnceOptions): typeof globalThis.fetch
export function refreshOnce(
  first?: AnyFetch | RefreshOnceOptions,
  second?: RefreshOnceOptions,
): typeof globalThis.fetch {
  const options = (typeof first === "function" ? second : (first ?? second)) ?? {}
  const { gracePeriodMs = 0 } = options
  if (!(typeof gracePeriodMs === "number" && gracePeriodMs >= 0))
    throw new TypeError("gracePeriodMs must be a number of milliseconds")
  const wrap = (fetch: typeof globalThis.fetch, current: () => unknown): typeof globalThis.fetch =>
    wrapFetch(folderPlatform(fetch, current, options))
  if (typeof first === "function") return wrap(first as typeof globalThis.fetch, () => first)

  const { afterLoop, current, send } = globalFetch(() => own)
  const wrapped = wrap(send, current)
  const own: typeof globalThis.fetch = (...call) => (afterLoop() ?? wrapped)(...call)
  return own
}

/**
 * Reports a logout that `refreshOnce` cannot see, and erases the kept responses of that login. A
 * refresh token is never sent again. An access token counts as revoked, and the newest refresh
 * token stays usable.
 *
 * @param options the options that `refreshOnce` was given.
 */
export async function forget(token: string, options: RefreshOnceOptions = {}): Promise<void> {
  if (typeof token !== "string" || token === "") throw new TypeError("forget needs a token")
  await forgetInFolder(token, options.folder)
}
