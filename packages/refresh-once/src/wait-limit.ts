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
