/** Keeps the process alive while a caller waits. Nothing else in the library does. */

const LONG_MS = 1_000_000_000

/**
 * Keeps the process alive until the work is done. The library's own timers and sockets don't, so a
 * process that only awaits would exit before it gets the result.
 */
export async function keepAliveDuring<T>(work: Promise<T>): Promise<T> {
  const handle = setInterval(() => {}, LONG_MS)
  try {
    return await work
  } finally {
    clearInterval(handle)
  }
}

/**
 * Returns the result of `work`. If the signal is aborted, only the wait ends and the work
 * continues.
 *
 * @throws the error of `work`; the signal's reason.
 */
export function raceWithAbort<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const aborted = (): void => reject(signal.reason)
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", aborted))
    if (signal.aborted) return aborted()
    signal.addEventListener("abort", aborted, { once: true })
  })
}
