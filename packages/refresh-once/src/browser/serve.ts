/** A worker's side of the protocol that `workers.ts` describes. */

/** Does the work for one page, which has passed a port. */
export async function serve<T>(
  { ports: [port] }: MessageEvent,
  work: (task: T) => Promise<unknown>,
): Promise<void> {
  if (port === undefined) return
  const lock = `refresh-once ${crypto.randomUUID()}`
  await navigator.locks.request(lock, async () => {
    const task = await new Promise<T | null>((resolve) => {
      port.onmessage = ({ data }: MessageEvent<T | null>) => resolve(data)
      port.postMessage(lock)
    })
    if (task !== null) port.postMessage(await work(task))
  })
}
