/**
 * Keeps a consumer supplied that never asks for a token itself, such as a token file. It calls
 * `getToken` on the consumer's behalf, so that one counts as a waiting caller when its token
 * expires. A scheduled refresh alone would be postponed after a sleep.
 */

import { errorCodeOrNull } from "../../../core/base/errors.ts"
import { type Random, retryPauseMs } from "../../../core/base/random.ts"
import { countingSleep, withTimeoutOrNull } from "../../../core/base/wait.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { Session, Token } from "../../contracts/types.ts"

export interface FollowTokenOptions {
  readonly session: Pick<Session, "getToken" | "subscribe">
  readonly clock: Clock
  readonly random: Random
  readonly signal: AbortSignal
  /** Gets each valid token, some of them twice. If it throws, it is called again later. */
  readonly write: (token: Token) => void
  /** Called when the login has ended. */
  readonly remove: () => void
  /** Called with each failure, and with null once the consumer is current again. */
  readonly report: (error: unknown) => void
}

/**
 * The backoff after a token could not be fetched or written, in ms. A new token ends the wait at
 * once.
 */
const RETRY_MS = [10_000, 60_000] as const
/** A call that has timed out was a pause already, and the consumer still waits. */
const AFTER_TIMEOUT_MS = 1_000
/** Replace a token this long before it expires, in ms, if the member has not renewed it earlier. */
const BEFORE_END_MS = 10_000

const ENDED: ReadonlySet<unknown> = new Set(["LOGIN_REQUIRED", "NOT_A_MEMBER"])

/** Resolves when `signal` is aborted. */
export async function followToken(options: FollowTokenOptions): Promise<void> {
  const { clock, random, remove, report, session, signal, write } = options
  let failures = 0
  while (!signal.aborted) {
    // Listens from now on, so that no token is missed while the last one is written.
    let hasEnded = false
    let wake = (): void => {}
    const woken = new Promise<void>((resolve) => (wake = resolve))
    signal.addEventListener("abort", wake)
    const unsubscribe = session.subscribe((event) => {
      if (event.type !== "token") return
      hasEnded = event.token === null
      wake()
    })
    let waitMs: number
    try {
      // This call counts as use of the login, so the member renews the token before it expires.
      const token = await session.getToken({ signal, minTtlMs: BEFORE_END_MS })
      write(token)
      failures = 0
      report(null)
      waitMs = nextCheckMs(token.expiresAt - clock.wallMs())
    } catch (error) {
      const code = errorCodeOrNull(error)
      waitMs = code === "TIMEOUT" ? AFTER_TIMEOUT_MS : retryPauseMs(random, failures, ...RETRY_MS)
      failures += 1
      if (!signal.aborted) report(error)
      // The login may have ended, or the device may have been removed, while no process was keeping
      // the consumer current.
      if (ENDED.has(code)) remove()
    }
    await withTimeoutOrNull(countingSleep(clock), waitMs, woken)
    signal.removeEventListener("abort", wake)
    unsubscribe()
    if (hasEnded) remove()
  }
}

/** Returns how long to wait before the next `getToken`, for a token that expires in `leftMs`. */
export function nextCheckMs(leftMs: number): number {
  // A token with a very short lifetime is replaced only when it expires.
  return (leftMs > BEFORE_END_MS ? leftMs - BEFORE_END_MS : Math.abs(leftMs)) + 10
}
