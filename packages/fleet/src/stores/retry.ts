/**
 * Repeats a call to a store for about five seconds, until it is answered. The store may receive a
 * write twice. So a write's new revision is chosen before the first attempt, and the store
 * recognises the repetition. The second attempt gets more time than the first one, because a
 * connection may be dead without any sign.
 */

import { setTimeout as pause } from "node:timers/promises"

import { retryPauseMs } from "#base/random"
import { closedError } from "./errors.ts"

const FIRST_MS = 1_000
const DEADLINE_MS = 5_000
const PAUSE_MS = 25
const PAUSE_MAX_MS = 1_000
/** Into how many parts a time limit is divided. */
const PARTS = 4

/** Thrown if an attempt had no response in time. */
export class NoAnswerError extends Error {
  override readonly name: string = "Silence"

  constructor(ms: number) {
    super(`no response within ${ms / 1_000} s`)
  }
}

/**
 * @param closed aborted when the fleet store is closed.
 * @param mayRetry returns true if another attempt may help.
 * @throws the error of the last attempt, and `CLOSED`.
 */
export async function retry<T>(
  attempt: (forMs: number) => Promise<T>,
  closed: AbortSignal,
  mayRetry: (error: unknown) => boolean,
): Promise<T> {
  const endsMs = performance.now() + DEADLINE_MS
  for (let failures = 0; ; failures += 1) {
    if (closed.aborted) throw closedError()
    const leftMs = Math.ceil(Math.max(endsMs - performance.now(), FIRST_MS))
    try {
      const forMs = Math.min(FIRST_MS * 2 ** failures, leftMs)
      return await withDeadline(forMs, closed, attempt(forMs))
    } catch (error) {
      if (closed.aborted) throw closedError()
      const pauseMs = retryPauseMs(Math.random, failures, PAUSE_MS, PAUSE_MAX_MS)
      if (!mayRetry(error) || performance.now() + pauseMs > endsMs) throw error
      // This ends early if the fleet store is closed.
      await pause(pauseMs, null, { ref: false, signal: closed }).catch(() => undefined)
    }
  }
}

/**
 * Waits for `work`, but not longer than `ms`. If the system stops this process for a while, that
 * counts as a quarter of `ms` at most. The timers and sockets of a fleet store don't keep a process
 * alive.
 *
 * @throws {@link NoAnswerError}, and `CLOSED`.
 */
export async function withDeadline<T>(
  ms: number,
  closed: AbortSignal,
  work: Promise<T>,
): Promise<T> {
  const { promise: over, reject } = Promise.withResolvers<never>()
  const cancelTimeout = afterParts(ms, () => reject(new NoAnswerError(ms)))
  const close = (): void => reject(closedError())
  closed.addEventListener("abort", close)
  try {
    return await Promise.race([work, over])
  } finally {
    cancelTimeout()
    closed.removeEventListener("abort", close)
  }
}

/**
 * Waits in parts, each with its own timer.
 *
 * Why one timer is not enough: a busy machine doesn't run this process for two seconds. Then
 * the timer is due before the process can read the response, which has arrived long ago. The
 * process gives up a good connection and all calls on it, and makes the machine busier by repeating
 * them.
 */
function afterParts(ms: number, done: () => void): () => void {
  let left = PARTS
  let timer: NodeJS.Timeout
  const next = (): void => {
    if (left === 0) return done()
    left -= 1
    timer = setTimeout(next, ms / PARTS).unref()
  }
  next()
  return () => clearTimeout(timer)
}
