/** Connects the `fetch` of an application to the folder back end. */

import { chooseSender } from "../sender/choose-sender.ts"
import type { Fetch } from "../shared/types.ts"
import type { Platform } from "../shared/wrap-fetch.ts"
import type { RefreshOnceOptions } from "../types.ts"
import { warnOnce } from "../warn.ts"
import {
  canReuseResponse,
  isRejected,
  noteApiResponse,
  noteTokenReturned,
  watchRejections,
} from "./access-tokens.ts"
import { isInIncomingRequest, watchIncomingRequests } from "./incoming-request.ts"
import { refreshInFolder, WEB_SERVER_HINT } from "./refresh.ts"
import { logInInFolder, logOutInFolder } from "./storage.ts"

/** @param current returns the function that `fetch` calls. */
export function folderPlatform(
  fetch: typeof globalThis.fetch,
  current: () => unknown,
  { folder, gracePeriodMs, onRefresh, sender }: RefreshOnceOptions,
): Platform {
  watchRejections()
  if (folder === undefined) watchIncomingRequests()
  return {
    async fetch(input, init) {
      const response = await (init === undefined ? fetch(input) : fetch(input, init))
      noteApiResponse(response.status, () =>
        new Headers(init?.headers ?? (input as Partial<Request>).headers).get("authorization"),
      )
      return response
    },
    async refresh(refresh, { init, signal }) {
      const isOnServer = folder === undefined && isInIncomingRequest()
      if (isOnServer)
        warnOnce(
          `a token is refreshed inside an incoming HTTP request. ${WEB_SERVER_HINT}`,
          "REFRESH_ONCE_ON_SERVER",
        )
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
      const order = {
        folder,
        transport,
        signal,
        gracePeriodMs,
        isOnServer,
        isRejected,
        accepts: canReuseResponse,
      }
      const outcome = await refreshInFolder({ ...refresh, beganMs: Date.now() }, order)
      if (!signal?.aborted) noteTokenReturned(outcome.response)
      return { ...outcome, thrown }
    },
    logIn: (token) => logInInFolder(token, folder),
    logOut: (logout) => logOutInFolder(logout, folder),
    warn: warnOnce,
    onRefresh,
  }
}
