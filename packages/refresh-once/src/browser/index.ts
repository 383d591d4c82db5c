/** `refreshOnce` for browsers: all tabs of an origin share each refresh. */

import { exchange } from "../shared/exchange.ts"
import type { Outcome, Refresh, Send } from "../shared/types.ts"
import { wrapFetch } from "../shared/wrap-fetch.ts"
import { type Arguments, parseArguments, warnOnce } from "../web-entry.ts"
import { type Job, type JobResult, runJob, unlockedOutcomeFields } from "./job.ts"
import { keepWorkersAlive } from "./keep-alive.ts"
import { isOutdated, logInInBrowser, logOutInBrowser, refreshInBrowser } from "./storage.ts"
import { runInWorker } from "./workers.ts"

export { allSettled as refreshesSettled } from "../store/in-flight.ts"

export function refreshOnce(...args: Arguments): typeof globalThis.fetch {
  const { fetch, hasOwnFetch, options } = parseArguments(args)
  const { onRefresh, store, worker = !hasOwnFetch } = options
  if (store !== undefined) throw new TypeError("refreshOnce: store is for servers, not browsers.")
  const script = typeof worker === "object" ? worker.href : worker === true ? "" : worker
  if (script === "") keepWorkersAlive()

  async function run(refresh: Refresh, init?: RequestInit): Promise<Outcome> {
    // Only secure contexts have Web Locks.
    const hasLocks = globalThis.navigator?.locks
    const fromServiceWorker = script && hasLocks && (await runInWorker(refresh, script))
    if (fromServiceWorker) return fromServiceWorker
    const reason = worker ? "no worker could be started" : "the page sends the refresh"
    const send: Send = (attempt) => exchange(attempt, fetch, { init })
    const runAnywhere = async (job: Job): Promise<JobResult> =>
      (script === "" && hasLocks && (await runInWorker(job))) || {
        reason,
        ...(await runJob(job, fetch, { init })),
      }
    try {
      const outcome = await refreshInBrowser(refresh, runAnywhere, send)
      return { ...(script === "" ? { crashSafe: outcome.shared } : { reason }), ...outcome }
    } catch (error) {
      // Nothing was sent. Without storage or locks, this is as good as the plain `fetch`.
      const response = await send(refresh)
      return {
        response,
        shared: false,
        ...unlockedOutcomeFields(globalThis.isSecureContext === false ? "no HTTPS" : error),
      }
    }
  }

  return wrapFetch({
    fetch,
    async refresh(refresh, { init }) {
      let outcome = await run(refresh, init)
      if (await isOutdated(outcome)) outcome = await run(refresh, init)
      if (outcome.reason && (worker || !outcome.locked)) warnOnce(outcome.reason)
      // Libraries recognize a network error by the browser's own message.
      const { error } = outcome.response
      return { ...outcome, thrown: error && new TypeError(error.message) }
    },
    logIn: logInInBrowser,
    logOut: logOutInBrowser,
    warn: warnOnce,
    onRefresh,
  })
}

export function forget(token: string): Promise<void> {
  return logOutInBrowser({ token, isExplicit: true })
}
