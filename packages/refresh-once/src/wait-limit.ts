export interface WaitLimit {
  /** Aborted after the time, or when the caller's own signal is. */
  readonly signal: AbortSignal
  readonly end: () => void
}

/** @throws the caller's reason if its signal is aborted already. */
export function limitWait(timeoutMs: number, given?: AbortSignal): WaitLimit {
  given?.throwIfAborted()
  const abort = new AbortController()
  const stop = (): void => abort.abort(given?.reason)
  const timer = setTimeout(stop, timeoutMs)
  given?.addEventListener("abort", stop, { once: true })
  return {
    signal: abort.signal,
    end() {
      clearTimeout(timer)
      given?.removeEventListener("abort", stop)
    },
  }
}

/** Waits for the work until the signal is aborted. The work goes on. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(signal.reason as Error)
    if (signal.aborted) stop()
    signal.addEventListener("abort", stop, { once: true })
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", stop))
  })
}
