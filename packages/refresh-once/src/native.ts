/** `refreshOnce` for React Native: all callers in one JavaScript runtime share each refresh. */

import type { Cipher } from "./encrypted/cipher.ts"
import { type Platform, wrapFetch } from "./shared/wrap-fetch.ts"
import { storePlatform } from "./store/platform.ts"
import { type Arguments, parseArguments, warnOnce } from "./web-entry.ts"

export { allSettled as refreshesSettled } from "./store/in-flight.ts"

const same = (text: string): string => text
/** Hermes has no WebCrypto. These records never leave the memory that already has the tokens. */
const noCipher: Cipher = {
  digest: same,
  randomId: () => String(Math.random()),
  forToken: (key) => ({ key, encrypt: same, decrypt: same }),
}

export const refreshOnce = (...args: Arguments): typeof fetch => wrapFetch(nativePlatform(args))

export const forget = (token: string): Promise<void> =>
  nativePlatform([]).logOut({ token, isExplicit: true })

function nativePlatform(args: Arguments): Platform {
  const { fetch, options } = parseArguments(args)
  if ((options.store ?? "memory") !== "memory")
    throw new TypeError("refreshOnce: store is for servers, not React Native.")
  return storePlatform(fetch, { ...options, store: "memory" }, { cipher: noCipher, warn: warnOnce })
}
