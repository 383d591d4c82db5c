/**
 * Runs a refresh in a worker, so that its response is stored even if the tab is reloaded or closed.
 *
 * The page passes a port to the worker (`serve.ts`). The worker replies with the name of a lock
 * that it holds while it lives. Only then does the page send the refresh, so that it is never run
 * by both a slow worker and the page.
 */

import type { Outcome, Refresh } from "../shared/types.ts"
import type { Job, JobResult } from "./job.ts"
import { announce, type RunningWorker } from "./keep-alive.ts"
import { WORKER_TEXT } from "./worker-text.ts"

/** Generous, because a page that sends by itself can lose the response. */
const START_TIMEOUT_MS = 10_000
/** The worker's last message may arrive after its lock is released. */
const LAST_MESSAGE_MS = 1_000
/** Firefox ends a service worker a minute after its last event, even during a request. */
const KEEP_ALIVE_MS = 10_000

const ENDS_WITH_TAB = "a reload during a refresh can lose the login in this browser: set `worker`"

let blobUrl: string | undefined

/**
 * Resolves with null if the worker can't be started, or has failed.
 *
 * @param script the URL of the service worker's file.
 */
export function runInWorker(refresh: Refresh, script: string): Promise<Outcome | null>
/** Runs a job in a shared worker. */
export function runInWorker(job: Job): Promise<JobResult | null>
export function runInWorker(refresh: Refresh, script = ""): Promise<JobResult | null> {
  let keepAlive: ReturnType<typeof setInterval> | undefined
  return new Promise<JobResult | null>((resolve) => {
    const { port1, port2 } = new MessageChannel()
    let outlivesTab = script !== ""
    let service: ServiceWorker | null = null
    let shared: Omit<RunningWorker, "lock"> | undefined
    const giveUp = (): void => {
      port1.onmessage = null
      port1.postMessage(null)
      resolve(null)
    }
    const timer = setTimeout(giveUp, START_TIMEOUT_MS)
    port1.onmessage = ({ data: lock }: MessageEvent<string>) => {
      clearTimeout(timer)
      port1.onmessage = ({ data: reply }: MessageEvent<JobResult>) => {
        port1.close()
        resolve(
          outlivesTab && reply.locked
            ? { ...reply, crashSafe: true }
            : { reason: ENDS_WITH_TAB, ...reply },
        )
      }
      port1.postMessage(withReferrer(refresh))
      if (service) keepAlive = setInterval(() => service?.postMessage(null), KEEP_ALIVE_MS)
      if (shared && !outlivesTab) announce({ ...shared, lock })
      void navigator.locks.request(lock, () => void setTimeout(giveUp, LAST_MESSAGE_MS))
    }
    const start = async (): Promise<void> => {
      if (script !== "") {
        // With a scope of its own, it controls no page and replaces no other service worker.
        const scope = `${new URL(script, location.href).pathname}/`
        const registration = await navigator.serviceWorker.register(script, { scope })
        service = registration.active ?? registration.waiting ?? registration.installing
        return service?.postMessage(null, [port2])
      }
      blobUrl ??= URL.createObjectURL(new Blob([WORKER_TEXT], { type: "text/javascript" }))
      shared = { url: blobUrl, name: crypto.randomUUID() }
      const options = {
        name: shared.name,
        // Only browsers that support this option read it.
        get extendedLifetime() {
          return (outlivesTab = true)
        },
      }
      const worker = new SharedWorker(blobUrl, options)
      worker.onerror = giveUp
      worker.port.postMessage(null, [port2])
    }
    start().catch(giveUp)
  }).finally(() => clearInterval(keepAlive))
}

/** A worker would send its own URL as the `Referer`, or none if that is a `blob:` URL. */
function withReferrer({ request, ...refresh }: Refresh): Refresh {
  const given = request.options?.referrer
  const base = globalThis.document?.baseURI ?? location.href
  const referrer = given === undefined ? location.href : given && new URL(given, base).href
  return { ...refresh, request: { ...request, options: { ...request.options, referrer } } }
}
