/** The program of the shared worker and of the service worker. `workers.ts` has the protocol. */

import type { Refresh } from "../shared/types.ts"
import { refreshInBrowser } from "./storage.ts"

/** The parts of both kinds of global scope that are used here. */
declare const self: {
  onconnect: (event: MessageEvent) => void
  onmessage: (event: MessageEvent & { waitUntil(work: Promise<unknown>): void }) => void
  close(): void
}

async function serve({ ports: [port] }: MessageEvent): Promise<void> {
  if (port === undefined) return
  const lock = `refresh-once ${crypto.randomUUID()}`
  await navigator.locks.request(lock, async () => {
    const refresh = await new Promise<Refresh | null>((resolve) => {
      port.onmessage = ({ data }: MessageEvent<Refresh | null>) => resolve(data)
      port.postMessage(lock)
    })
    if (refresh !== null) port.postMessage(await refreshInBrowser(refresh, fetch))
  })
}

// Each refresh has a shared worker of its own. Other tabs connect only to keep it alive.
let work: Promise<void> | undefined
self.onconnect = ({ ports: [port] }) => {
  if (port !== undefined)
    port.onmessage = (event) => void (work ??= serve(event).finally(() => self.close()))
}
self.onmessage = (event) => event.waitUntil(serve(event))
