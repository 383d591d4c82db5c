/** Keeps one connection to Redis open for all calls, and replaces it after a failure. */

import type { RedisLink } from "./redis-link.ts"
import { withDeadline } from "./retry.ts"

/** Does some work on the connection. After any failure, the connection isn't used again. */
export type UseRedis = <T>(work: (link: RedisLink) => Promise<T>, forMs: number) => Promise<T>

/**
 * Opens the connection when it is first needed, and replaces it when it breaks or stops answering.
 */
export function redisConnection(dial: () => Promise<RedisLink>, closed: AbortSignal): UseRedis {
  let current: Promise<RedisLink> | null = null
  const forget = (link: Promise<RedisLink>): void => {
    // Another call may have replaced it already.
    if (current === link) current = null
  }
  const drop = (link: Promise<RedisLink>): void => {
    forget(link)
    link.then(
      (opened) => opened.close(),
      () => undefined,
    )
  }
  const open = (): Promise<RedisLink> => {
    const opening = dial()
    opening.then(
      ({ ended }) => ended.then(() => forget(opening)),
      () => forget(opening),
    )
    return opening
  }
  closed.addEventListener("abort", () => current && drop(current))
  return async (work, forMs) => {
    const shared = (current ??= open())
    try {
      return await withDeadline(forMs, closed, shared.then(work))
    } catch (error) {
      drop(shared)
      throw error
    }
  }
}
