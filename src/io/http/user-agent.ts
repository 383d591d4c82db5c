/** Names the sender of a request. Some firewalls block every request without a `User-Agent`. */

import { packageVersion } from "../package/version.ts"

/** Returns the header for a request that has none. Put it first, so that a configured one wins. */
export function defaultUserAgent(): { readonly "user-agent": string } {
  return { "user-agent": `quorate/${packageVersion()}` }
}
