/**
 * The timer for everything in this folder. It never keeps the process alive, because the network
 * must not delay the end of an application.
 */

/** Calls `fire` once, after `delayMs`. Returns a function that cancels the timer. */
export function after(delayMs: number, fire: () => void): () => void {
  const timer = setTimeout(fire, delayMs)
  timer.unref()
  return () => clearTimeout(timer)
}

/** Returns the result of `work`, or null after `delayMs`. The work continues in that case. */
export function orNullAfter<T>(delayMs: number, work: Promise<T>): Promise<T | null> {
  const { promise: late, resolve } = Promise.withResolvers<null>()
  const cancel = after(delayMs, () => resolve(null))
  return Promise.race([work, late]).finally(cancel)
}
