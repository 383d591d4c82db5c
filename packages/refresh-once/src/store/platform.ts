/** The back end for web servers. All instances share each user's refresh through a store. */

import type { Cipher } from "../encrypted/cipher.ts"
import { encryptedStorage } from "../encrypted/records.ts"
import { logOut, settle } from "../shared/algorithm.ts"
import { exchange } from "../shared/exchange.ts"
import type { Fetch } from "../shared/types.ts"
import type { Platform } from "../shared/wrap-fetch.ts"
import type { RefreshOnceOptions } from "../types.ts"
import { storeRecords } from "./claims.ts"
import { track } from "./in-flight.ts"
import { resolveStore } from "./resolve-store.ts"

const DEFAULT_WINDOW_MS = 60_000
const MIN_WINDOW_MS = 1_000
const MAX_WINDOW_MS = 86_400_000

/** @throws TypeError if the options are invalid. */
export function storePlatform(
  fetch: typeof globalThis.fetch,
  options: RefreshOnceOptions,
  { cipher, warn }: { readonly cipher: Cipher; readonly warn: Platform["warn"] },
): Platform {
  const { onRefresh, store, windowMs = DEFAULT_WINDOW_MS } = options
  if (!(Number.isFinite(windowMs) && windowMs >= MIN_WINDOW_MS && windowMs <= MAX_WINDOW_MS))
    throw new TypeError(`refreshOnce: windowMs must be from ${MIN_WINDOW_MS} to ${MAX_WINDOW_MS}.`)
  const resolved = resolveStore(store)

  /** Runs the work, and tracks it together with the writes that go on after it. */
  function run<T>(work: (storage: ReturnType<typeof encryptedStorage>) => Promise<T>): Promise<T> {
    const writes: Promise<void>[] = []
    const records = storeRecords(resolved, {
      windowMs,
      randomId: cipher.randomId,
      track: (write) => writes.push(write),
    })
    const result = work(encryptedStorage(records, cipher))
    const written = (): Promise<unknown> => Promise.all(writes)
    track(result.then(written, written))
    return result
  }

  return {
    fetch,
    warn,
    onRefresh,
    async refresh(refresh, { init, signal }) {
      let thrown: unknown
      const send: Fetch = async (...call) => {
        try {
          return await fetch(...call)
        } catch (error) {
          throw (thrown = error)
        }
      }
      const outcome = await run((storage) =>
        settle(refresh, storage, (attempt) => {
          // A caller that has given up would not save the new token, so its token stays unused.
          signal?.throwIfAborted()
          return exchange(attempt, send, { init })
        }),
      )
      return {
        reason: "with a store, the server instance sends the refresh itself",
        ...outcome,
        thrown,
      }
    },
    async logOut(logout) {
      try {
        await run((storage) => logOut(logout, storage))
      } catch (error) {
        warn(
          "a logout could not be stored, so an old refresh token may " +
            "still get tokens until windowMs has passed",
          "REFRESH_ONCE_STORE_FAILED",
        )
        throw error
      }
    },
  }
}
