/**
 * The program of the service worker. It may serve a page of another version, so it gets the whole
 * refresh, whose form doesn't change.
 */

import { exchange } from "../shared/exchange.ts"
import type { Outcome, Refresh } from "../shared/types.ts"
import { runJob } from "./job.ts"
import { serve } from "./serve.ts"
import { refreshInBrowser } from "./storage.ts"

declare const self: {
  onmessage: (event: MessageEvent & { waitUntil(work: Promise<unknown>): void }) => void
}

const refresh = (task: Refresh): Promise<Outcome> =>
  refreshInBrowser(
    task,
    (job) => runJob(job, fetch),
    (attempt) => exchange(attempt, fetch),
  )

self.onmessage = (event) => event.waitUntil(serve(event, refresh))
