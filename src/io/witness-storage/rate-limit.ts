/**
 * Repeats a call that the storage has refused with HTTP 429 (RFC 6585, section 4). Such a call had
 * no effect. Cloudflare R2, for example, allows one write of a key in a second.
 */

import { setTimeout as pause } from "node:timers/promises"

import { StorageError, type WitnessStorage } from "../../core/ports/witness-storage.ts"

/** The pauses before the repetitions, in ms. */
const BACKOFF_MS = [1_000, 2_000, 4_000]
/** A call fails at once if the storage asks for a longer pause than this, in ms. */
const RETRY_AFTER_MS_MAX = 5_000

export class RateLimitError extends StorageError {
  constructor(detail: string, retryAfterMs?: number) {
    super("unavailable", detail, retryAfterMs)
  }
}

/** @param closing ends a pause. */
export function withRateLimitRetries(
  storage: WitnessStorage,
  closing: AbortSignal,
  backoffMs: readonly number[] = BACKOFF_MS,
): WitnessStorage {
  async function repeat<T>(call: () => Promise<T>): Promise<T> {
    for (const ms of backoffMs) {
      try {
        return await call()
      } catch (error) {
        if (!(error instanceof RateLimitError) || error.retryAfterMs > RETRY_AFTER_MS_MAX)
          throw error
        await pause(Math.max(ms, error.retryAfterMs), null, { signal: closing }).catch(() => {
          throw error
        })
      }
    }
    return call()
  }
  return {
    read: () => repeat(() => storage.read()),
    swap: (from, bytes) => repeat(() => storage.swap(from, bytes)),
  }
}
