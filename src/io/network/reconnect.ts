/**
 * Decides when to connect to a peer again: at once, then after a moment, then every 1 to 60 seconds
 * without end. The pauses vary at random. libp2p's own reconnection gives up after half a minute,
 * but a laptop sleeps longer than that.
 */

import { type Random, retryPauseMs } from "../../core/base/random.ts"
import { after } from "./timer.ts"

/**
 * The pause before the first retry. It is short, because members that start at the same time often
 * miss each other by milliseconds.
 */
const FAST_RETRY_MS = 150
const DELAY_MS_MIN = 1_000
const DELAY_MS_MAX = 60_000
/**
 * A link that ends earlier than this (ms) counts as a failure. Otherwise this member would
 * reconnect in an endless loop to a peer that accepts and then drops it.
 */
const STABLE_MS = 5_000

/** Returns the pause before the next attempt, in ms. */
export function retryDelayMs(failures: number, random: Random): number {
  if (failures === 0) return 0
  return failures === 1
    ? retryPauseMs(random, 0, FAST_RETRY_MS, FAST_RETRY_MS)
    : retryPauseMs(random, failures - 2, DELAY_MS_MIN, DELAY_MS_MAX)
}

export interface ReconnectOptions {
  /**
   * Tries once. Resolves when the attempt is over. If it succeeded, {@link Reconnect.up} was called
   * before that.
   *
   * @param failures how many attempts have failed since the last link that lasted.
   */
  readonly attempt: (failures: number) => Promise<void>
  readonly random: Random
}

export interface Reconnect {
  /** Call this when a link is open. It stops the attempts until {@link Reconnect.down}. */
  up(): void
  /**
   * Call this when the link is gone or was rejected. The next attempt follows at once if the link
   * had lasted.
   */
  down(): void
  /** Forgets the failures and tries at once, unless a link is open. */
  kick(): void
  stop(): void
}

/** Starts the first attempt at once. */
export function startReconnectLoop({ attempt, random }: ReconnectOptions): Reconnect {
  let failures = 0
  let upSinceMs: number | null = null
  let trying = false
  let stopped = false
  let cancel: (() => void) | undefined

  const plan = (): void => {
    cancel?.()
    if (stopped || trying || upSinceMs !== null) return
    cancel = after(retryDelayMs(failures, random), () => void tryOnce())
  }
  const tryOnce = async (): Promise<void> => {
    trying = true
    await attempt(failures).catch(() => undefined)
    trying = false
    // Count this attempt as failed even if a link is open now. `down` resets the count if the link
    // lasts.
    failures += 1
    plan()
  }
  plan()
  return {
    up() {
      upSinceMs = performance.now()
      cancel?.()
    },
    down() {
      if (upSinceMs !== null && performance.now() - upSinceMs >= STABLE_MS) failures = 0
      upSinceMs = null
      plan()
    },
    kick() {
      failures = 0
      plan()
    },
    stop() {
      stopped = true
      cancel?.()
    },
  }
}
