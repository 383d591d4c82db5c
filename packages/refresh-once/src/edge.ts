/** `refreshOnce` for edge runtimes, which have web APIs but none of Node's modules. */

import { webCipher } from "./encrypted/cipher.ts"
import { type Platform, wrapFetch } from "./shared/wrap-fetch.ts"
import { storePlatform } from "./store/platform.ts"
import type { RefreshOnceOptions } from "./types.ts"
import { type Arguments, parseArguments, warnOnce } from "./web-entry.ts"

export { allSettled as refreshesSettled } from "./store/in-flight.ts"

export function refreshOnce(...args: Arguments): typeof globalThis.fetch {
  const platform = edgePlatform(args)
  // The promises of a cancelled request never settle in Cloudflare Workers. So calls wait for each
  // other only through the store, where an abandoned claim is taken over.
  return (...call) => wrapFetch(platform)(...call)
}

export async function forget(token: string, options?: RefreshOnceOptions): Promise<void> {
  await edgePlatform([options]).logOut({ token, isExplicit: true })
}

function edgePlatform(args: Arguments): Platform {
  const { fetch, options } = parseArguments(args)
  if (options.store === undefined || options.store === "memory")
    throw new TypeError(
      "refreshOnce: the instances of an edge runtime share neither files nor memory. " +
        "Pass a store that all of them can reach, or run this code in Node.",
    )
  return storePlatform(fetch, options, { cipher: webCipher, warn: warnOnce })
}
