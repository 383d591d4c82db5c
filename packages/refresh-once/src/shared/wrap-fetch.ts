/** Builds the `fetch` that an application gets. It passes refreshes and logouts to a back end. */

import type { RefreshReport } from "../types.ts"
import { isShareableWithWaiter } from "./algorithm.ts"
import { OWN_REQUEST_MARKER } from "./exchange.ts"
import { tokenFields } from "./fields.ts"
import { type Call, peek, readCall, TOKEN_STREAM_MS } from "./read-request.ts"
import { TOKEN_REQUEST_PREFILTER, recognize, type Recognized } from "./recognize.ts"
import { toResponse } from "./to-response.ts"
import type { Logout, Outcome, Refresh } from "./types.ts"
import { untilAborted } from "./until-aborted.ts"

export interface Platform {
  /** Sends all requests that are not refreshes. */
  readonly fetch: typeof globalThis.fetch
  /** A request that has left must go on after the caller's signal is aborted. */
  readonly refresh: (refresh: Refresh, call: Pick<Call, "init" | "signal">) => Promise<Outcome>
  readonly logOut: (logout: Logout) => Promise<void>
  /**
   * Gets the refresh token of a login. A store doesn't need it, because its records expire soon.
   */
  readonly logIn?: (token: string) => Promise<void>
  /** Called at most once for each cause. */
  readonly warn: (message: string, code: string) => void
  readonly onRefresh?: ((report: RefreshReport) => void) | undefined
}

export function wrapFetch(platform: Platform): typeof globalThis.fetch {
  const { fetch, logIn, onRefresh } = platform
  const running = new Map<string, Promise<Outcome>>()
  const warned = new Set<string>()

  /** Equal requests of this process share one run of the algorithm. */
  async function run(refresh: Refresh, call: Call): Promise<Outcome> {
    const { signal } = call
    const key = refresh.kind + refresh.token
    for (let first; (first = running.get(key));) {
      // If the first caller gives up, the next one takes its place.
      const outcome = await untilAborted(
        first.catch(() => {}),
        signal,
      )
      if (outcome && isShareableWithWaiter(outcome.response, outcome.response.kind))
        return { ...outcome, shared: true }
    }
    signal?.throwIfAborted()
    const work = platform.refresh(refresh, call).catch((cause: unknown) => {
      throw new TypeError("fetch failed", { cause })
    })
    const own = untilAborted(work, signal).finally(() => running.delete(key))
    running.set(key, own)
    return own
  }

  return async (input, init) => {
    if (init && OWN_REQUEST_MARKER in init) return fetch(input, init)
    const call = readCall(input, init)
    const body = call.body instanceof Promise ? await call.body : call.body
    const { isLogin, missed, refresh, revoked = [] } = recognizeCall(call, body)
    if (refresh) {
      const outcome = await run(refresh, call)
      const { crashSafe = false, locked, reason, shared } = outcome
      try {
        onRefresh?.({ shared, locked, crashSafe, ...(reason && { reason }) })
      } catch {
        // The caller must get the new tokens even if the callback fails.
      }
      return toResponse(outcome, refresh.request.url)
    }
    if (missed && !warned.has(missed.problem)) {
      warned.add(missed.problem)
      platform.warn(
        `a request to ${missed.place} looks like a refresh, but is not protected: it has no ${missed.problem}`,
        "REFRESH_ONCE_NOT_RECOGNIZED",
      )
    }
    const response = await fetch(input, call.init)
    // The logout has succeeded at the server, whatever happens to the records.
    for (const logout of revoked) if (response.ok) await platform.logOut(logout).catch(() => {})
    if (isLogin && logIn && response.ok) await reportLogin(response, logIn).catch(() => {})
    return response
  }
}

async function reportLogin(
  response: Response,
  logIn: (token: string) => Promise<void>,
): Promise<void> {
  // node-fetch has no web stream, and its clone stalls until the original is read.
  if (!response.body?.getReader) return
  const body = await peek(response.clone(), TOKEN_STREAM_MS)
  const token = tokenFields({ body: body ?? "" }).refreshToken
  if (token) await logIn(token)
}

function recognizeCall({ request, url }: Call, body: string | null): Recognized {
  try {
    return TOKEN_REQUEST_PREFILTER.test(url) || TOKEN_REQUEST_PREFILTER.test(body ?? "")
      ? recognize(request(body))
      : {}
  } catch {
    // The underlying `fetch` reports an invalid URL or header, or knows how to resolve it.
    return {}
  }
}
