/**
 * Keeps the shared workers of other tabs alive. A browser without `extendedLifetime` ends a shared
 * worker when the last tab that is connected to it closes, even during a refresh.
 */

export interface RunningWorker {
  readonly url: string
  readonly name: string
  /** The lock that the worker holds while it lives. */
  readonly lock: string
}

/** A message is a worker that has started, or null from a new tab, which asks for all of them. */
let channel: BroadcastChannel | undefined
const own = /* @__PURE__ */ new Set<RunningWorker>()

/** From now on, this tab connects to each worker that another tab of the origin announces. */
export function keepWorkersAlive(): void {
  if (channel || typeof SharedWorker === "undefined" || !navigator.locks) return
  channel = new BroadcastChannel("refresh-once")
  channel.onmessage = ({ data }: MessageEvent<RunningWorker | null>) => {
    if (data === null) own.forEach((worker) => channel?.postMessage(worker))
    else connect(data).catch(() => {})
  }
  channel.postMessage(null)
}

export function announce(worker: RunningWorker): void {
  own.add(worker)
  channel?.postMessage(worker)
  void navigator.locks.request(worker.lock, () => void own.delete(worker))
}

async function connect({ lock, name, url }: RunningWorker): Promise<void> {
  if (!url.startsWith("blob:")) return
  const worker = new SharedWorker(url, { name })
  // If the worker has just ended, this has started another one, which ends at this message.
  worker.port.postMessage(null)
  await navigator.locks.request(lock, () => worker.port.close())
}
