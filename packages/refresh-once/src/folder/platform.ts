/** Connects the `fetch` of an application to the folder back end. */

import { chooseSender } from "../sender/choose-sender.ts"
import { tokenFields, tokenOf } from "../shared/fields.ts"
import { bearerToken } from "../shared/recognize.ts"
import type { Fetch, KeptResponse } from "../shared/types.ts"
import type { Platform } from "../shared/wrap-fetch.ts"
import type { RefreshOnceOptions } from "../types.ts"
import { warnOnce } from "../warn.ts"
import { recordName } from "./record.ts"
import { refreshInFolder } from "./refresh.ts"
import { forgetInFolder } from "./storage.ts"

/**
 * For this long, callers in one process that still have the old refresh token share a response.
 * One that asks later wants another access token, because an API has rejected the first.
 */
const STALE_CALLERS_MS = 10_000
const REMEMBERED_MAX = 1_000

/** When this process first returned each access token, by record name. */
const returned = new Map<string, number>()
/** The access tokens that an API has rejected, by record name. */
const rejected = new Map<string, number>()

function remember(tokens: Map<string, number>, name: string | undefined): void {
  if (name === undefined || tokens.has(name)) return
  tokens.set(name, Date.now())
  if (tokens.size > REMEMBERED_MAX) tokens.delete(tokens.keys().next().value!)
}

function accessName({ body, next }: KeptResponse): string | undefined {
  const token = tokenOf(tokenFields(body)["accesstoken"]) ?? next
  return token && recordName(token)
}

function accepts(response: KeptResponse): boolean {
  const name = accessName(response) ?? ""
  return !rejected.has(name) && Date.now() - (returned.get(name) ?? Infinity) < STALE_CALLERS_MS
}

/** @param current returns the function that `fetch` calls. */
export function folderPlatform(
  fetch: typeof globalThis.fetch,
  current: () => unknown,
  { folder, gracePeriodMs, onRefresh, sender }: RefreshOnceOptions,
): Platform {
  return {
    async fetch(input, init) {
      const response = await (init === undefined ? fetch(input) : fetch(input, init))
      if (response.status === 401) {
        const headers = new Headers(init?.headers ?? (input as Partial<Request>).headers)
        const token = bearerToken(headers.get("authorization"))
        remember(rejected, token && recordName(token))
      }
      return response
    },
    async refresh(refresh, { init, signal }) {
      let thrown: unknown
      const own: Fetch = async (...call) => {
        try {
          return await fetch(...call)
        } catch (error) {
          thrown = error
          throw error
        }
      }
      const transport = { fetch: own, init, choose: () => chooseSender(current(), sender, init) }
      const isRejected = (name: string): boolean => rejected.has(name)
      const order = { folder, transport, signal, gracePeriodMs, isRejected, accepts }
      const outcome = await refreshInFolder({ ...refresh, beganMs: Date.now() }, order)
      if (!signal?.aborted) remember(returned, accessName(outcome.response))
      return { ...outcome, thrown }
    },
    logOut: (token) => forgetInFolder(token, folder),
    warn: warnOnce,
    onRefresh,
  }
}
