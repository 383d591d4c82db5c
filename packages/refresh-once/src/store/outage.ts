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
export async function duringOutage<T>(call: () => Promise<T>, limitMs: () => number): Promise<T> {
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
  readonly #keepMs: number
  /** Oldest first. */
  readonly #seenAt = new Map<string, number>()

  constructor(keepMs: number) {
    this.#keepMs = keepMs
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
