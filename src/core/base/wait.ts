/**
 * Waits by a clock. Callers with an abort signal use `raceWithAbort` of `session/keep-alive.ts`.
 */

/** The longest delay that a timer of Node or of a browser takes, in ms: 24.8 days. */
export const TIMER_MS_MAX: number = 2 ** 31 - 1

/** The part of `Clock` in `core/ports` that waits. */
interface Timer {
  nowMs(): number
  timer(atMs: number, fire: () => void): () => void
}

export function pause(clock: Timer, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.timer(clock.nowMs() + ms, resolve))
}

/** Returns the result of `work`, or null if it takes longer than `ms`. */
export async function withTimeoutOrNull<T>(
  clock: Timer,
  ms: number,
  work: Promise<T>,
): Promise<T | null> {
  let cancel = (): void => {}
  const timeout = new Promise<null>((resolve) => {
    cancel = clock.timer(clock.nowMs() + ms, () => resolve(null))
  })
  try {
    return await Promise.race([work, timeout])
  } finally {
    // The timer would keep a closed login in memory until it fires, and there may be thousands.
    cancel()
  }
}
