/** What happens while the store is unreachable. */

const CALL_TIMEOUT_MS = 2_000
/** How long a refresh waits for a store that is unreachable. */
export const OUTAGE_MS = 10_000
/** The same with `sendIfStoreFails`. */
export const SHORT_OUTAGE_MS: number = CALL_TIMEOUT_MS
export const RETRY_MS = 200

export const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms))

/** Redis clients queue commands while they are disconnected, so a call may never settle. */
export function withTimeout<T>(call: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("no response")), CALL_TIMEOUT_MS)
    void Promise.resolve(call)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer))
  })
}

/** Repeats the call until it succeeds. `limitMs` is asked after each failure. */
export async function retryDuringOutage<T>(
  call: () => Promise<T>,
  limitMs: () => number,
): Promise<T> {
  const beganAt = performance.now()
  for (;;) {
    try {
      return await call()
    } catch (cause) {
      if (performance.now() - beganAt >= limitMs()) {
        const reason = cause instanceof Error ? cause.message || cause.name : String(cause)
        const message = `nothing was sent, because the store failed: ${reason}`
        throw Object.assign(new Error(message), { code: "REFRESH_ONCE_STORE_FAILED" })
      }
      await sleep(RETRY_MS)
    }
  }
}

/** The keys that had a claim or a record lately. Their tokens may be spent. */
export class SeenKeys {
  /** An application may call `refreshOnce` for each request, with the same store. */
  static readonly #ofStore = new WeakMap<object, SeenKeys>()
  #keepMs = 0
  /** Oldest first. */
  readonly #seenAt = new Map<string, number>()

  /** Returns the keys of a store, which are from now on kept for at least `keepMs`. */
  static of(store: object, keepMs: number): SeenKeys {
    const seen = SeenKeys.#ofStore.get(store) ?? new SeenKeys()
    SeenKeys.#ofStore.set(store, seen)
    seen.#keepMs = Math.max(seen.#keepMs, keepMs)
    return seen
  }

  add(key: string): void {
    for (const old of this.#seenAt.keys()) {
      if (this.has(old)) break
      this.#seenAt.delete(old)
    }
    this.#seenAt.delete(key)
    this.#seenAt.set(key, performance.now())
  }

  has(key: string): boolean {
    return performance.now() - (this.#seenAt.get(key) ?? -Infinity) < this.#keepMs
  }
}
